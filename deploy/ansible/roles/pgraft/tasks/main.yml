# Creates the bundles, and applies them on all machines at once.  "pgraftctl apply" serializes what they share.
---
- name: Read the cluster file
  ansible.builtin.import_tasks: machines.yml

- name: Check the request
  ansible.builtin.assert:
    that: item.holds
    fail_msg: "{{ item.otherwise }}"
    quiet: true
  loop:
    - name: member
      holds: "{{ pgraft_cluster.machines | selectattr('name', 'eq', pgraft_name) | list | length == 1 }}"
      otherwise: The cluster file has no machine "{{ pgraft_name }}". Set pgraft_member for this host.
    - name: adoption
      holds: "{{ pgraft_adopt == '' or (pgraft_names_in_play | intersect([pgraft_adopt]) | length == 1 and not pgraft_create | bool) }}"
      otherwise: pgraft_adopt must be one of {{ pgraft_names_in_play | join(', ') }}, and excludes pgraft_create.
    - name: secrets
      holds: "{{ pgraft_founds or (pgraft_secrets_path ~ '/manifest') is exists }}"
      otherwise: >-
        "{{ pgraft_secrets_path }}" is not the secrets directory of a cluster.
        Name that with -e pgraft_secrets=DIR, or create a cluster with -e pgraft_create=true.
    - name: options
      holds: "{{ pgraft_options is sequence and pgraft_options is not string }}"
      otherwise: "pgraft_options must be a list, as in: -e '{pgraft_options: [--restore=replace]}'"
    - name: debugging
      holds: "{{ not lookup('ansible.builtin.config', 'DEFAULT_KEEP_REMOTE_FILES') }}"
      otherwise: Turn ANSIBLE_KEEP_REMOTE_FILES off, which would leave the bundles on the machines.
  loop_control:
    label: "{{ item.name }}"
  any_errors_fatal: true
  vars:
    pgraft_founds: "{{ pgraft_create | bool or pgraft_adopt != '' or pgraft_options | length > 0 }}"

- name: Create the bundles
  ansible.builtin.import_tasks: bundle.yml

- name: Check that pgraft is installed
  ansible.builtin.command:
    argv: ["{{ pgraft_program }}", --version]
  changed_when: false
  check_mode: false

# A change goes on without a machine that is down, but a new cluster would only wait for it.
- name: Require all machines for a new cluster  # noqa: run-once[task]
  ansible.builtin.fail:
    msg: A new cluster needs all machines, so nothing was applied.
  when: (pgraft_create | bool or pgraft_adopt != '') and ansible_play_hosts != ansible_play_hosts_all
  run_once: true

- name: Adopt the database
  ansible.builtin.include_tasks:
    file: apply.yml
    apply:
      any_errors_fatal: true
  when: pgraft_name == pgraft_adopt
  vars:
    pgraft_pass: [--adopt]

- name: Apply the bundles
  ansible.builtin.include_tasks: apply.yml
  when: not (ansible_check_mode and pgraft_name == pgraft_adopt)
  vars:
    pgraft_pass: >-
      {{ (['--create'] if pgraft_create | bool else []) + pgraft_options
         + (['--restart'] if ansible_check_mode and pgraft_restart | bool else []) }}

# A restart needs the new files on all machines, and what it enables needs one more run.
- name: Decide on restarts  # noqa: run-once[task]
  ansible.builtin.set_fact:
    pgraft_restarts: >-
      {{ pgraft_restart | bool and not ansible_check_mode and ansible_play_hosts == ansible_play_hosts_all and
         'pending' in ansible_play_hosts | map('extract', hostvars, ['pgraft_report', 'items']) | flatten | map(attribute='status') }}
  run_once: true

- name: Restart what needs it, and apply the rest
  ansible.builtin.include_tasks:
    file: apply.yml
    apply:
      any_errors_fatal: true
  when: pgraft_restarts
  loop: [[--restart], []]
  loop_control:
    loop_var: pgraft_pass

- name: Show what is still to do
  ansible.builtin.debug:
    msg: "{{ pgraft_open }}"
  when: pgraft_open | length > 0
  vars:
    pgraft_open: "{{ pgraft_report['items'] | selectattr('status', 'in', ['pending', 'skipped']) }}"

- name: Show how to connect  # noqa: run-once[task]
  ansible.builtin.debug:
    msg:
      connection: "{{ pgraft_report.applications or pgraft_report.libpq_connection }}"
      prometheus: "{{ pgraft_report.prometheus }}"
  when: pgraft_create | bool or pgraft_adopt != ''
  run_once: true
