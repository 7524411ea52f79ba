# For the nodes n[0-7]
cluster = "site"

tls {
  ca   = "/etc/rowel/tls/ca.pem"
  cert = "/etc/rowel/tls/own.pem"
  key  = "/etc/rowel/tls/own.key"
}

agent {
  controllers = ["site:6817"]
  spool_dir   = "/var/lib/rowel-agent"
  cpus        = 8
  memory      = "8000MiB"
  gres        = "none"
}
