oidc {
  issuer     = "http://login.example.org"
  user_claim = ""
  required_claim = "hd = example.org"
}
