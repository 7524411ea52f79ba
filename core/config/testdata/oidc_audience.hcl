oidc {
  audience = "rowel"
  required_claim = "hd=example.org"
}
