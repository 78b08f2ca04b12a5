# ClusterTrustBundles and pod certificates, with openssl as the signer. Real pods need root.
skiff_script_tests(certificates SKIP_RETURN_CODE 77)
