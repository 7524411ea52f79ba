- name: Install Rowel's packages
  vars:
    rowel_format: "{{ 'deb' if ansible_facts.pkg_mgr == 'apt' else 'rpm' }}"
    rowel_patterns:
      deb:
        rowel: "rowel_*_{{ 'arm64' if ansible_facts.architecture == 'aarch64' else 'amd64' }}.deb"
        rowel-slurm: rowel-slurm_*.deb
      rpm:
        rowel: "rowel-*.{{ ansible_facts.architecture }}.rpm"
        rowel-slurm: rowel-slurm-*.rpm
    rowel_names: [rowel, rowel-slurm]
    rowel_pattern: "{{ rowel_packages }}/{{ rowel_patterns[rowel_format][item] }}"
  block:
    - name: Find the packages
      ansible.builtin.fail:
        msg: "exactly one file must match {{ rowel_pattern }}: build it, or remove the other versions"
      when: query('fileglob', rowel_pattern) | length != 1
      loop: "{{ rowel_names }}"

    - name: Copy the packages
      ansible.builtin.copy:
        src: "{{ lookup('fileglob', rowel_pattern) }}"
        dest: /var/cache/{{ item }}.{{ rowel_format }}
        mode: "0644"
      loop: "{{ rowel_names }}"

    - name: Install the Debian packages
      ansible.builtin.apt:
        deb: /var/cache/{{ item }}.deb
      loop: "{{ rowel_names }}"
      when: rowel_format == 'deb'

    - name: Install the RPMs, which are unsigned
      ansible.builtin.dnf:
        name: [/var/cache/rowel.rpm, /var/cache/rowel-slurm.rpm]
        disable_gpg_check: true
      when: rowel_format == 'rpm'
