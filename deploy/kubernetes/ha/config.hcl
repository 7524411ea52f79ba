api {
  advertise = "${env.POD_NAME}.rowel.${env.POD_NAMESPACE}.svc:6817"
}

# Further replicas join through these peers. After scaling below three, remove the missing ones from the list.
raft {
  advertise = "${env.POD_NAME}.rowel.${env.POD_NAMESPACE}.svc:6821"
  peers = [
    "rowel-0.rowel.${env.POD_NAMESPACE}.svc:6821",
    "rowel-1.rowel.${env.POD_NAMESPACE}.svc:6821",
    "rowel-2.rowel.${env.POD_NAMESPACE}.svc:6821",
  ]

  # A pod that returns after a scale-down finds its old volume.
  on_removed = "rejoin"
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
