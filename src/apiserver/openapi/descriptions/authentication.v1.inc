R"~(
BoundObjectReference  An object that a token depends on: once it is deleted, the token is no longer valid.
  kind  Pod, Secret or Node.
  apiVersion  API version of the object: v1.
  name  Name of the object. A Pod must run under the service account of the token.
  uid  The uid that the object must have. Not compared if left out.
ExtraValue  A list of strings that belong to a user.
SelfSubjectReview  Asks the API server who you are, like kubectl auth whoami. Nothing is stored.
  status  The answer.
SelfSubjectReviewStatus  Who you are to the API server.
  userInfo  Your name and groups.
TokenRequest  Asks for a token with which a program can act as a service account, like kubectl create token.
  spec  What the token is for, and how long.
  status  The token.
TokenRequestSpec  What a token is for, and how long.
  audiences  Who shall accept the token. The API server if the list is empty.
  expirationSeconds  How many seconds the token shall be valid, at least 600. 3600 if left out. The server may shorten it.
  boundObjectRef  An object with whose deletion the token ends. If left out, it depends on the service account alone.
  attestations  Claims for a token that is bound to a webhook configuration. Skiff does not issue such tokens.
TokenRequestStatus  The token that was issued.
  token  The token. Keep it secret: whoever has it can act as the service account.
  expirationTimestamp  When the token expires.
TokenReview  Asks the API server whether a token is valid, and whose it is. Nothing is stored.
  spec  The token to check.
  status  The answer.
TokenReviewSpec  The token to check.
  token  The token, without the word Bearer.
  audiences  Names that you go by; the token must be meant for one of them. The API server's own if left out.
TokenReviewStatus  Whether a token is valid, and whose it is.
  authenticated  True if the token is valid.
  user  Whose token it is.
  audiences  Those of your audiences that the token is meant for. If you asked for some and this is empty, do not trust the token.
  error  Why the token could not be checked.
UserInfo  A user, as the API server knows them.
  username  Name of the user, such as system:serviceaccount:default:builder for a service account.
  uid  Tells the user from others who had the same name before. Not every kind of login provides it.
  groups  Groups that the user is in.
  extra  Further facts that came with the login.
)~"
