# Updates and reboots the next machine.  One that does not return healthy stays in maintenance.
---
# The primary and the virtual IP may have moved since the last turn.
- name: Choose the next machine  # noqa: run-once[task]
  ansible.builtin.set_fact:
    pgraft_turn: "{{ pgraft_order | first }}"
  run_once: true

- name: Record whose turn it is
  ansible.builtin.import_tasks: record.yml

- name: Begin the maintenance of {{ pgraft_turn }}
  ansible.builtin.command:
    argv: "{{ pgraft_as_postgres + ['maintenance', pgraft_name, 'on'] + pgraft_maintenance_options }}"
    chdir: /
    expand_argument_vars: false
  when: pgraft_name == pgraft_turn and pgraft_seen.self.role != 'witness'
  changed_when: true

- name: Update the packages of {{ pgraft_turn }}
  ansible.builtin.apt:
    upgrade: "{{ pgraft_upgrade }}"
    lock_timeout: "{{ pgraft_timeout }}"
  when: pgraft_name == pgraft_turn

# That may have taken long.
- name: Check the cluster before the reboot
  ansible.builtin.import_tasks: healthy.yml
  vars:
    pgraft_to_reboot: ["{{ pgraft_turn }}"]
    pgraft_consequence: The cluster is not healthy, so {{ pgraft_turn }} was not rebooted. Repair it, and run the playbook again.

- name: Check that it is still this run's turn
  ansible.builtin.import_tasks: record.yml

- name: Reboot {{ pgraft_turn }}
  ansible.builtin.reboot:
    reboot_command: systemctl reboot
    reboot_timeout: "{{ pgraft_timeout }}"
  when: pgraft_name == pgraft_turn

- name: Check the cluster after the reboot
  ansible.builtin.import_tasks: healthy.yml
  vars:
    pgraft_consequence: "{{ pgraft_turn }} has not returned healthy, so the update stops. Repair it, and run the playbook again."

- name: End the maintenance of {{ pgraft_turn }}
  ansible.builtin.command:
    argv: "{{ pgraft_as_postgres + ['maintenance', pgraft_name, 'off'] + pgraft_maintenance_options }}"
    chdir: /
    expand_argument_vars: false
  when: pgraft_name == pgraft_turn and pgraft_seen.self.role != 'witness'
  changed_when: true

- name: End the turn
  ansible.builtin.set_fact:
    pgraft_is_due: "{{ pgraft_is_due and pgraft_name != pgraft_turn }}"
    pgraft_done: "{{ pgraft_done | union([pgraft_turn]) }}"
    pgraft_turn: ""

- name: Record the end of the turn
  ansible.builtin.import_tasks: record.yml

- name: Check the cluster after the maintenance
  ansible.builtin.import_tasks: healthy.yml
  vars:
    pgraft_consequence: The cluster is not healthy, so the update stops. Repair it, and run the playbook again.
