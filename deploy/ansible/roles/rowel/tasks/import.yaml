# These change only a cache. A faulty slurm.conf ends the play here, before any daemon has seen it.
- name: Import slurm.conf on one controller # noqa: run-once[task]
  delegate_to: "{{ rowel_first }}"
  run_once: true
  block:
    - name: Remove the last import
      ansible.builtin.file:
        path: "{{ rowel_import_dir }}"
        state: absent
      changed_when: false

    - name: Run rowel import slurm
      ansible.builtin.command:
        argv: [rowel, import, slurm, "{{ rowel_slurm_conf }}", --keep-source, --output, "{{ rowel_import_dir }}",
               --port, "{{ rowel_port | default(6817, true) }}", --json]
      register: rowel_import
      changed_when: false

    - name: Read the checksums of the imported files
      ansible.builtin.find:
        paths: "{{ rowel_import_dir }}"
        get_checksum: true
      register: rowel_imported
