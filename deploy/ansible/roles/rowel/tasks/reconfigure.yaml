# A reconfiguration undoes run-time changes, so it happens only if the import differs from the last one that succeeded.
- name: Reconfigure the cluster
  vars:
    rowel_stamp: /etc/rowel/imported/ansible-applied
    rowel_checksum: "{{ (rowel_import.stdout ~ rowel_imported.files | map(attribute='checksum') | sort | join) | hash('sha256') }}"
  block:
    - name: Read which import was applied last # noqa: run-once[task]
      ansible.builtin.slurp:
        src: "{{ rowel_stamp }}"
      delegate_to: "{{ rowel_first }}"
      run_once: true
      register: rowel_applied
      failed_when: false

    - name: Run scontrol reconfigure # noqa: run-once[task]
      ansible.builtin.command: rowel scontrol reconfigure
      delegate_to: "{{ rowel_first }}"
      run_once: true
      when: rowel_applied.content | default('') | b64decode | trim != rowel_checksum
      register: rowel_reconfigure
      changed_when: true

    - name: Show what did not carry over # noqa: run-once[task]
      ansible.builtin.debug:
        msg: "{{ rowel_reconfigure.stderr_lines }}"
      run_once: true
      when: rowel_reconfigure.stderr_lines | default([]) | length > 0

    - name: Record the import
      ansible.builtin.copy:
        content: "{{ rowel_checksum }}\n"
        dest: "{{ rowel_stamp }}"
        mode: "0644"
      when: inventory_hostname in rowel_controller_hosts
