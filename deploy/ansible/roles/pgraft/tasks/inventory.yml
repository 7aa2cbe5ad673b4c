# Fills the group pgraft_machines.  A machine that the inventory has keeps its name and its variables there.
---
- name: Read the cluster file
  ansible.builtin.import_tasks: machines.yml

- name: Add the machines to the inventory
  ansible.builtin.add_host:
    name: "{{ pgraft_known | first | default(item.name) }}"
    groups: pgraft_machines
    pgraft_member: "{{ item.name }}"
    ansible_host: "{{ omit if pgraft_known else item.address }}"
  loop: "{{ pgraft_cluster.machines }}"
  loop_control:
    label: "{{ item.name }}"
  changed_when: false
  vars:
    pgraft_known: >-
      {{ groups.all | map('extract', hostvars) | selectattr('pgraft_member', 'defined')
           | selectattr('pgraft_member', 'eq', item.name) | map(attribute='inventory_hostname') | list
         + [item.name, item.address] | select('in', groups.all) | list }}
