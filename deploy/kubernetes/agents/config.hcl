name = env.NODE_NAME

agent {
  controllers = ["rowel-client.${env.POD_NAMESPACE}.svc:6817"]
  listen      = ":6824"

  # Not every container runtime lets a pod create cgroups. "rowel node show" names the limits that are not enforced.
  control_groups = "auto"
}

# The agent creates its key at the first start, and keeps it with its certificate in /var/lib/rowel/spool/tls on the node.
tls {
  join_token_file = "/etc/rowel-join/token"
}
