# Reads the cluster file into pgraft_cluster, and sets pgraft_name.
---
- name: Check the variables and the play  # noqa: run-once[task]
  ansible.builtin.assert:
    that:
      - pgraft_file is defined
      - ansible_play_batch == ansible_play_hosts
    fail_msg: >-
      {{ 'Name the cluster file, as in: -e pgraft_file=shop.conf' if pgraft_file is undefined else
         'Remove "serial" from the play. The role needs all machines together, and orders them itself.' }}
    quiet: true
  run_once: true

- name: Read the cluster file  # noqa: run-once[task]
  ansible.builtin.command:
    argv: [pgraftctl, machines, "{{ pgraft_file_path }}"]
    expand_argument_vars: false
  register: pgraft_listing
  changed_when: false
  check_mode: false
  run_once: true
  delegate_to: localhost
  vars:
    ansible_become: false

# Unlike a default of the role, a fact can be read from other hosts.
- name: Note each host's name in the cluster
  ansible.builtin.set_fact:
    pgraft_name: "{{ pgraft_member }}"
