web {
  listen = ":6820"
  cert   = "/etc/rowel-web-tls/tls.crt"
  key    = "/etc/rowel-web-tls/tls.key"
  ca     = "/etc/rowel-tls/ca.pem"

  # Without a quorum, rowel-client has no ready controller.
  controllers = ["rowel-0.rowel:6817", "rowel-1.rowel:6817", "rowel-2.rowel:6817", "rowel-client:6817"]
}
