# A file that has left the directory must leave the controllers too, or an Include pattern would still match it.
- name: Copy the directory of slurm.conf
  vars:
    rowel_source: "{{ rowel_slurm_files | realpath }}"
    rowel_target: "{{ rowel_slurm_conf | dirname }}"
    rowel_list: "{{ rowel_target }}/.rowel-ansible.json"
    rowel_copied: "{{ rowel_found.files | map(attribute='path') | map('relpath', rowel_source) | sort }}"
  block:
    - name: List the files to copy
      ansible.builtin.find:
        paths: "{{ rowel_source }}"
        recurse: true
        file_type: any
      delegate_to: localhost
      become: false
      register: rowel_found

    - name: Check that slurm.conf is among them
      ansible.builtin.assert:
        that: rowel_slurm_conf | basename in rowel_copied
        fail_msg: "file not found: {{ rowel_source }}/{{ rowel_slurm_conf | basename }}; correct rowel_slurm_files"
        quiet: true

    - name: Copy the files, for the controller's user to read
      ansible.builtin.copy:
        src: "{{ rowel_source }}/"
        dest: "{{ rowel_target }}/"
        group: rowel
        mode: preserve
        directory_mode: "0755"

    - name: Read which files the last run has copied
      ansible.builtin.slurp:
        src: "{{ rowel_list }}"
      register: rowel_listed
      failed_when: false

    - name: Remove those that are gone
      ansible.builtin.file:
        path: "{{ rowel_target }}/{{ item }}"
        state: absent
      loop: "{{ (rowel_listed.content | b64decode | from_json if 'content' in rowel_listed else []) | difference(rowel_copied) }}"

    - name: Record the copied files
      ansible.builtin.copy:
        content: "{{ rowel_found.files | rejectattr('isdir') | map(attribute='path') | map('relpath', rowel_source) | sort | to_json }}\n"
        dest: "{{ rowel_list }}"
        mode: "0644"
