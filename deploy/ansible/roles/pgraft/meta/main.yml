---
galaxy_info:
  author: pgraft contributors
  description: Applies a pgraft cluster file to its machines, and updates them one at a time.
  license: MIT
  min_ansible_version: "2.19"
  standalone: true
  platforms:
    - name: Debian
    - name: Ubuntu
