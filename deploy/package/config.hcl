# A controller and an agent for this machine alone. /usr/share/doc/rowel/examples/config.hcl has every key.
agent {
  controllers = ["unix:/var/lib/rowel/rowel.sock"]
  spool_dir   = "/var/lib/rowel-agent" # separate from the controller's data_dir
}
