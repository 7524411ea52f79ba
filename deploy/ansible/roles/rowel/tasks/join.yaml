- name: Join the cluster, or update this machine's settings
  block:
    - name: Run rowel join
      vars:
        rowel_joins: "{{ rowel_initialized.joins | selectattr('hosts', 'contains', inventory_hostname) | list }}"
      ansible.builtin.command:
        argv: [rowel, join, "{{ rowel_joins[0].address }}", --as, "{{ rowel_joins[0].as }}", --name, "{{ inventory_hostname }}", --json]
        stdin: "{{ rowel_joins[0].token }}"
      when: rowel_joins | length > 0
      register: rowel_join
      changed_when: rowel_join.rc == 0 and (rowel_join.stdout | from_json).changed
      no_log: true
  always:
    - name: Show the errors and warnings of rowel join
      ansible.builtin.debug:
        msg: "{{ rowel_join.stderr_lines }}"
      when: rowel_join.stderr_lines | default([]) | length > 0
