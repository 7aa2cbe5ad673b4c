# Makes all machines agree with the cluster file.  See docs/deploy/ansible.md.
#
#   ansible-playbook apply.yml -e pgraft_file=shop.conf
---
- name: Find the machines
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Take the hosts from the cluster file
      ansible.builtin.import_role:
        name: pgraft
        tasks_from: inventory

- name: Apply the cluster file
  hosts: pgraft_machines
  strategy: linear
  gather_facts: false
  become: true
  vars:
    ansible_pipelining: true
  roles:
    - pgraft
