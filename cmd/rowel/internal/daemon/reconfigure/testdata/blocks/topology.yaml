- topology: anywhere
  flat: true
- topology: nvlink
  cluster_default: true
  block:
    block_sizes: [2]
    blocks:
      - block: first
        nodes: tray[1-2]
      - block: second
        nodes: tray[3-4]
