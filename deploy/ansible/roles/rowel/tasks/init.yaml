- name: Found or extend the cluster # noqa: run-once[task]
  run_once: true
  block:
    # The marker stays until the key is saved. After an interruption, the next run therefore has init create another key.
    - name: Find out whether a recovery key has been saved
      ansible.builtin.stat:
        path: "{{ item }}"
      delegate_to: "{{ rowel_first }}"
      loop: ["{{ rowel_public_key }}", "{{ rowel_unsaved_marker }}"]
      register: rowel_key_files

    - name: Prepare for a new recovery key
      when: not rowel_key_files.results[0].stat.exists or rowel_key_files.results[1].stat.exists
      block:
        - name: Test that the directory of rowel_recovery_key_file is writable
          ansible.builtin.tempfile:
            path: "{{ rowel_recovery_key_file | dirname or '.' }}"
          vars:
            rowel_initialized: {cluster: "{{ rowel_cluster }}"}
          delegate_to: localhost
          become: false
          register: rowel_probe

        - name: Remove the file of that test
          ansible.builtin.file:
            path: "{{ rowel_probe.path }}"
            state: absent
          delegate_to: localhost
          become: false

        - name: Note that no key has been saved yet
          ansible.builtin.copy:
            content: ""
            dest: "{{ rowel_unsaved_marker }}"
            mode: "0600"
          delegate_to: "{{ rowel_first }}"

        - name: Discard a key that an interrupted run has lost
          ansible.builtin.file:
            path: "{{ rowel_public_key }}"
            state: absent
          delegate_to: "{{ rowel_first }}"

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
        backup: true # an earlier key still opens its backups
      when: "'recovery_key' in rowel_initialized"
      delegate_to: localhost
      become: false
      no_log: true

    - name: Note that the key has been saved
      ansible.builtin.file:
        path: "{{ rowel_unsaved_marker }}"
        state: absent
      delegate_to: "{{ rowel_first }}"

    - name: Say where the key is
      ansible.builtin.debug:
        msg: Move {{ rowel_recovery_key_file }} to a safe place, and do not commit it. No backup rebuilds the cluster without it.
      when: "'recovery_key' in rowel_initialized"
  always:
    # no_log hides these too. Tokens are only on standard input and output.
    - name: Show the errors and warnings of rowel init
      ansible.builtin.debug:
        msg: "{{ rowel_init.stderr_lines }}"
      when: rowel_init.stderr_lines | default([]) | length > 0
