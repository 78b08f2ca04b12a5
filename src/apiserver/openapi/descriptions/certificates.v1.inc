R"~(
CertificateSigningRequest  Asks for a certificate. Someone must approve the request, then a signer issues the certificate.
  spec  What the certificate is for. Cannot be changed later.
  status  Whether the request was approved, and the certificate.
CertificateSigningRequestCondition  What was decided about a request.
  type  Approved or Denied is the decision; Failed means that the signer could not issue the certificate. None can be taken back.
  status  Always True for the three known types.
  reason  Why it was decided so, in a word.
  message  The same for people, with details.
  lastUpdateTime  When the condition was last updated.
  lastTransitionTime  When the status last changed. The API server fills it in if left out.
CertificateSigningRequestList  A list of CertificateSigningRequests.
  items  The CertificateSigningRequests.
CertificateSigningRequestSpec  What a certificate is for.
  request  The certificate request (PKCS#10) in PEM, encoded once more in base64.
  signerName  Who shall issue the certificate, such as kubernetes.io/kube-apiserver-client for logging in to the API server.
  expirationSeconds  How many seconds the certificate shall be valid, at least 600. Up to the signer if left out, and it may shorten what you ask for.
  usages  What the key may be used for; at least one must be given. To log in: digital signature and client auth. For a server: server auth.
  username  Who made the request. The API server fills it in.
  uid  The uid of whoever made the request. The API server fills it in.
  groups  Groups of whoever made the request. The API server fills it in.
  extra  Further facts about whoever made the request. The API server fills it in.
CertificateSigningRequestStatus  What became of a request.
  conditions  The decision. While there is none, the request waits; kubectl certificate approve or deny makes one.
  certificate  The certificate in PEM, encoded once more in base64. Empty until it is issued.
ClusterTrustBundle  A set of root certificates that every service account may read, and that pods mount through a projected volume.
  spec  The certificates and their signer.
ClusterTrustBundleList  A list of ClusterTrustBundles.
  items  The ClusterTrustBundles.
ClusterTrustBundleSpec  The certificates of a trust bundle and their signer.
  signerName  The signer that the certificates belong to, if any. The bundle's name must then start with the signer name, with colons for slashes, and a colon. Cannot be changed.
  trustBundle  CA certificates in PEM, without duplicates.
ExtraValue  A list of strings that belong to a user.
PodCertificateRequest  A node's request for a certificate for one of its pods. A podCertificate projection causes it, and a signer answers it.
  spec  The pod, its key and the signer. Cannot be changed.
  status  The certificate, or why there is none.
PodCertificateRequestList  A list of PodCertificateRequests.
  items  The PodCertificateRequests.
PodCertificateRequestSpec  The pod, the key and the signer of a certificate request.
  signerName  The signer that is asked.
  podName  Name of the pod.
  podUID  UID of the pod.
  serviceAccountName  Name of the pod's service account.
  serviceAccountUID  UID of the pod's service account.
  nodeName  Name of the pod's node.
  nodeUID  UID of the pod's node.
  maxExpirationSeconds  The longest lifetime that the certificate may have, from one hour to 91 days. Defaults to 24 hours.
  stubPKCS10Request  A PKCS#10 request in DER, which carries the public key and proves possession of the private key.
  unverifiedUserAnnotations  The userAnnotations of the projection. The pod's author chose them, so the signer must check them.
PodCertificateRequestStatus  A signer's answer. It cannot be changed once it is given.
  conditions  One of Issued, Denied and Failed.
  certificateChain  The certificate in PEM, followed by any intermediate certificates.
  notBefore  The start of the certificate's validity.
  beginRefreshAt  When the node should ask for a new certificate.
  notAfter  The end of the certificate's validity.
)~"
