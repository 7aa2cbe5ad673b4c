# Updates the packages and reboots, one machine at a time.  See docs/deploy/ansible.md.
#
#   ansible-playbook update.yml -e pgraft_file=shop.conf
---
- name: Find the machines
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Take the hosts from the cluster file
      ansible.builtin.import_role:
        name: pgraft
        tasks_from: inventory

- name: Update the machines
  hosts: pgraft_machines
  strategy: linear
  gather_facts: false
  become: true
  vars:
    ansible_pipelining: true
  tasks:
    - name: Update and reboot each machine in turn
      ansible.builtin.import_role:
        name: pgraft
        tasks_from: update
