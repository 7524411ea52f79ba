- name: Found or extend the cluster # noqa: run-once[task]
  run_once: true
  block:
    - name: Run rowel init
      ansible.builtin.command: >-
        rowel init --json --controllers {{ rowel_controller_hosts | join(',') | quote }}
        --nodes {{ rowel_node_hosts | join(',') | quote }} --login-nodes {{ rowel_login_hosts | join(',') | quote }}
        {% if rowel_port %} --port {{ rowel_port | quote }} {% endif %}
        {% if rowel_slurm_conf %} --from {{ rowel_import_dir }} {% endif %}
        {% if rowel_cluster %} {{ rowel_cluster | quote }} {% endif %}
      delegate_to: "{{ rowel_first }}"
      register: rowel_init
      changed_when: rowel_init.rc == 0 and (rowel_init.stdout | from_json).changed
      no_log: true

    - name: Save the recovery key, which is printed only once
      ansible.builtin.copy:
        content: "{{ rowel_initialized.recovery_key }}\n"
        dest: "{{ rowel_recovery_key_file }}"
        mode: "0600"
      when: "'recovery_key' in rowel_initialized"
      delegate_to: localhost
      become: false
      no_log: true
  always:
    # no_log hides these too. Tokens are only on standard input and output.
    - name: Show the errors and warnings of rowel init
      ansible.builtin.debug:
        msg: "{{ rowel_init.stderr_lines }}"
      when: rowel_init.stderr_lines | default([]) | length > 0
