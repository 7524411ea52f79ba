name = env.NODE_NAME

agent {
  controllers = ["rowel-client.${env.POD_NAMESPACE}.svc:6817"]
  listen      = ":6824"
}

tls {
  ca   = "/etc/rowel-tls/ca.pem"
  cert = "/etc/rowel-tls/${env.NODE_NAME}.pem"
  key  = "/etc/rowel-tls/${env.NODE_NAME}.key"
}
