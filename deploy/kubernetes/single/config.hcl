api {
  advertise = "${env.POD_NAME}.rowel.${env.POD_NAMESPACE}.svc:6817"
}

raft {
  advertise = "${env.POD_NAME}.rowel.${env.POD_NAMESPACE}.svc:6821"
}

tls {
  ca     = "/etc/rowel-tls/ca.pem"
  cert   = "/etc/rowel-tls/${env.POD_NAME}.pem"
  key    = "/etc/rowel-tls/${env.POD_NAME}.key"
  ca_key = env.CA_KEY_FILE
}

# Backups are encrypted once the Secret rowel-tls has this file.
backup {
  public_key_file = "/etc/rowel-tls/recovery.pub"
}

metrics {
  listen = env.METRICS_LISTEN
}
