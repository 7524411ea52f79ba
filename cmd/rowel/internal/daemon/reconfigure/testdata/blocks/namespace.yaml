defaults:
  auto_base_path: true
  base_path: /scratch
node_confs:
  - nodes: tray1
    options:
      dirs: /tmp
