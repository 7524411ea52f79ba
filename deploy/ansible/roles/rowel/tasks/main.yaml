- name: Check the variables
  ansible.builtin.assert:
    that:
      - rowel_controller_hosts | length > 0
      - (rowel_cluster ~ rowel_slurm_conf) | length > 0
    fail_msg: put a machine in the group rowel_controllers, and set rowel_cluster, rowel_slurm_files or rowel_slurm_conf
    quiet: true

- name: Install the packages
  ansible.builtin.import_tasks: packages.yaml
  when: rowel_packages | length > 0

- name: Copy slurm.conf
  ansible.builtin.import_tasks: slurm_files.yaml
  when: rowel_slurm_files | length > 0 and inventory_hostname in rowel_controller_hosts

# On a new or reinstalled controller, init refuses to run beside the others.
- name: Find the controllers that are in the cluster # noqa: run-once[task]
  ansible.builtin.stat:
    path: /etc/rowel/tls/own.pem
  delegate_to: "{{ item }}"
  loop: "{{ rowel_controller_hosts }}"
  run_once: true
  register: rowel_certificates

- name: Set up the cluster
  when: not ansible_check_mode
  vars:
    rowel_first: "{{ (rowel_certificates.results | selectattr('stat.exists') | list + rowel_certificates.results)[0].item }}"
    rowel_import_dir: /var/cache/rowel-import
    rowel_public_key: /etc/rowel/join/recovery.pub
    rowel_unsaved_marker: /var/cache/rowel-recovery-key-unsaved
    rowel_initialized: "{{ rowel_init.stdout | from_json }}"
  block:
    - name: Import slurm.conf
      ansible.builtin.import_tasks: import.yaml
      when: rowel_slurm_conf | length > 0

    - name: Set up the first controller
      ansible.builtin.import_tasks: init.yaml

    # In a cluster without shared settings, a changed one restarts a controller, and the others must keep their quorum meanwhile.
    - name: Set up the other controllers
      ansible.builtin.import_tasks: join.yaml
      when: inventory_hostname in rowel_controller_hosts
      throttle: 1

    - name: Set up the nodes
      ansible.builtin.import_tasks: join.yaml
      when: inventory_hostname not in rowel_controller_hosts

    - name: Apply slurm.conf
      ansible.builtin.import_tasks: reconfigure.yaml
      when: rowel_slurm_conf | length > 0
