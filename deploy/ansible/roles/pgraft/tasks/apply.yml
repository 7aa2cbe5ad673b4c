# Runs "pgraftctl apply" with the options in pgraft_pass, and sets pgraft_report.  All machines start before
# the first is awaited, so they run together with any number of forks.
---
- name: Send the bundle, and start pgraftctl apply
  ansible.builtin.command:
    argv: >-
      {{ ['sh', '-c', lookup('ansible.builtin.file', 'start-apply'), 'start-apply', pgraft_program]
         + pgraft_pass + pgraft_common_options
         + (['--yes'] if pgraft_yes | bool else []) + (['--check'] if ansible_check_mode else []) }}
    stdin: "{{ (pgraft_bundled.stdout | from_json).bundles[pgraft_name] }}"
    expand_argument_vars: false
  register: pgraft_started
  changed_when: false
  failed_when: false
  check_mode: false
  no_log: true
  vars:
    # Otherwise Ansible writes the task's arguments to a file on the machine.
    ansible_pipelining: true
    ansible_ssh_pipelining: true

- name: Check that it has started
  ansible.builtin.fail:
    msg: "{{ pgraft_started.stderr | default(pgraft_started.msg, true) }}"
  when: pgraft_started.rc | default(1) != 0

- name: Wait for pgraftctl apply {{ pgraft_pass | join(' ') }}
  ansible.builtin.command:
    argv: [sh, -c, "{{ lookup('ansible.builtin.file', 'finish-apply') }}", finish-apply, "{{ pgraft_started.stdout }}"]
    expand_argument_vars: false
  register: pgraft_applied
  changed_when: pgraft_applied.stdout | default('') != '' and (pgraft_applied.stdout | from_json).changed
  failed_when: false
  check_mode: false

- name: Check its result
  ansible.builtin.fail:
    msg: |-
      {% for line in pgraft_messages or [pgraft_applied.msg] %}
      {{ line }}
      {% endfor %}
      {% for option in pgraft_messages | join(' ') | regex_findall('--(create|adopt|restart|yes)') | unique %}
      For --{{ option }}, give the playbook: -e pgraft_{{ option }}={{ pgraft_name if option == 'adopt' else 'true' }}
      {% endfor %}
  when: pgraft_applied.rc | default(1) != 0

- name: Keep its report
  ansible.builtin.set_fact:
    pgraft_report: "{{ pgraft_applied.stdout | from_json }}"

- name: Show its changes and warnings
  ansible.builtin.debug:
    msg:
      changes: "{{ pgraft_report['items'] | selectattr('status', 'eq', 'changed') | map(attribute='item') }}"
      messages: "{{ pgraft_messages }}"
  when: pgraft_report.changed or pgraft_applied.stderr != ''
