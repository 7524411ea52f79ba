# Installs a cluster, and adds the machines that are new in the inventory. After `make deb` or `make rpm`:
#   ansible-playbook -i hosts deploy/ansible/rowel.yaml -e rowel_cluster=prod -e "rowel_packages=$PWD/bin"
# The file "hosts" has the machines' short host names. A machine can be in several groups.
#   [rowel_controllers]
#   ctl-[1:3]
#   [rowel_nodes]
#   n[001:002]
#   [rowel_login_nodes]
#   login1
# roles/rowel/defaults/main.yaml has the other variables, and docs/deployment.md what a repetition changes.
- name: Install Rowel
  hosts: rowel_controllers:rowel_nodes:rowel_login_nodes
  become: true
  roles:
    - rowel
