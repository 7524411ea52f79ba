web {
  listen = ":6820"
  cert   = "/etc/rowel-web-tls/tls.crt"
  key    = "/etc/rowel-web-tls/tls.key"
  ca     = "/etc/rowel-tls/ca.pem"

  # Without a quorum no controller is ready, and only the headless Service still lists them.
  controllers = ["rowel-client:6817", "rowel:6817"]
}
