# The cluster's name. With rowel_slurm_conf, the default is its ClusterName; otherwise it is required.
rowel_cluster: ""

# The directory on the Ansible host with one version of the packages rowel and rowel-slurm. Empty: they are installed already.
rowel_packages: ""

# The machines, by their short host names. A machine can be in several lists.
rowel_controller_hosts: "{{ groups.rowel_controllers | default([]) }}"
rowel_node_hosts: "{{ groups.rowel_nodes | default([]) }}"
rowel_login_hosts: "{{ groups.rowel_login_nodes | default([]) }}"

# The API port of a new cluster. Empty: 6817.
rowel_port: ""

# The file on the Ansible host in which the first run saves the key for "rowel init --restore".
rowel_recovery_key_file: "{{ inventory_dir }}/{{ rowel_initialized.cluster }}-recovery.key"

# The directory on the Ansible host with a slurm.conf and the files that belong to it. It is copied to the controllers.
rowel_slurm_files: ""

# The path of the slurm.conf on the controllers that stays the cluster's source. Set it alone if other tasks write that file.
rowel_slurm_conf: "{{ '/etc/slurm/slurm.conf' if rowel_slurm_files else '' }}"
