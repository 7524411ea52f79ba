# Installs a cluster, and adds the machines that are new in the inventory. After `make deb` or `make rpm`:
#   ansible-playbook -i hosts deploy/ansible/rowel.yaml -e rowel_cluster=prod -e "rowel_packages=$PWD/bin"
# The file "hosts" has the machines' short host names. A machine can be in several groups.
#   [rowel_controllers]
#   ctl-[1:3]
#   [rowel_nodes]
#   n[001:002]
#   [rowel_login_nodes]
#   login1
# The first run saves the key for "rowel init --restore" as CLUSTER-recovery.key beside that file.
# It removes no machine and no package, so it fails where Slurm's commands are installed. After it has installed a newer
# version, restart the daemons as docs/upgrading.md describes.
- name: Install Rowel
  hosts: rowel_controllers:rowel_nodes:rowel_login_nodes
  become: true
  vars:
    format: "{{ 'deb' if ansible_facts.pkg_mgr == 'apt' else 'rpm' }}"
    patterns:
      deb:
        rowel: "rowel_*_{{ 'arm64' if ansible_facts.architecture == 'aarch64' else 'amd64' }}.deb"
        rowel-slurm: rowel-slurm_*.deb
      rpm:
        rowel: "rowel-*.{{ ansible_facts.architecture }}.rpm"
        rowel-slurm: rowel-slurm-*.rpm
    names: [rowel, rowel-slurm]
    pattern: "{{ rowel_packages }}/{{ patterns[format][item] }}"
  tasks:
    - name: Find the packages
      ansible.builtin.fail:
        msg: "exactly one file must match {{ pattern }}: build it, or remove the other versions"
      when: query('fileglob', pattern) | length != 1
      loop: "{{ names }}"

    - name: Copy the packages
      ansible.builtin.copy:
        src: "{{ lookup('fileglob', pattern) }}"
        dest: /var/cache/{{ item }}.{{ format }}
        mode: "0644"
      loop: "{{ names }}"

    - name: Install the Debian packages
      ansible.builtin.apt:
        deb: /var/cache/{{ item }}.deb
      loop: "{{ names }}"
      when: format == 'deb'

    - name: Install the RPMs, which are unsigned
      ansible.builtin.dnf:
        name: [/var/cache/rowel.rpm, /var/cache/rowel-slurm.rpm]
        disable_gpg_check: true
      when: format == 'rpm'

    # On a new or reinstalled controller, init refuses to run beside the others.
    - name: Find the controllers that are in the cluster
      ansible.builtin.stat:
        path: /etc/rowel/tls/own.pem
      delegate_to: "{{ item }}"
      loop: "{{ groups.rowel_controllers }}"
      run_once: true
      register: certificates

    - name: Set up the cluster
      when: not ansible_check_mode
      block:
        - name: Run rowel init
          ansible.builtin.command: >-
            rowel init {{ rowel_cluster | quote }} --json --controllers {{ groups.rowel_controllers | join(',') }}
            {% if groups.get('rowel_nodes') %} --nodes {{ groups.rowel_nodes | join(',') }} {% endif %}
            {% if groups.get('rowel_login_nodes') %} --login-nodes {{ groups.rowel_login_nodes | join(',') }} {% endif %}
          delegate_to: "{{ (certificates.results | selectattr('stat.exists') | list + certificates.results)[0].item }}"
          run_once: true
          register: init
          changed_when: init.rc == 0 and (init.stdout | from_json).changed
          no_log: true

        - name: Save the recovery key, which is printed only once
          ansible.builtin.copy:
            content: "{{ (init.stdout | from_json).recovery_key }}\n"
            dest: "{{ rowel_recovery_key_file | default(inventory_dir + '/' + rowel_cluster + '-recovery.key') }}"
            mode: "0600"
          when: "'recovery_key' in (init.stdout | from_json)"
          delegate_to: localhost
          become: false
          run_once: true
          no_log: true

        - name: Run rowel join
          vars:
            joins: "{{ (init.stdout | from_json).joins | selectattr('hosts', 'contains', inventory_hostname) | list }}"
          ansible.builtin.command:
            argv: [rowel, join, "{{ joins[0].address }}", --as, "{{ joins[0].as }}", --name, "{{ inventory_hostname }}", --json]
            stdin: "{{ joins[0].token }}"
          when: joins | length > 0
          register: join
          changed_when: join.rc == 0 and (join.stdout | from_json).changed
          no_log: true
      always:
        # no_log hides these too. Tokens are only on standard input and output.
        - name: Show errors and warnings
          ansible.builtin.debug:
            msg: "{{ init.stderr_lines | default([]) + join.stderr_lines | default([]) }}"
