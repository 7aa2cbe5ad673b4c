# Runs "pgraftctl bundle" on the workstation.  The output of files/make-bundles is then in pgraft_bundled.
---
- name: Create the bundles on the workstation  # noqa: run-once[task]
  run_once: true
  delegate_to: localhost
  vars:
    ansible_become: false
  block:
    - name: Run pgraftctl bundle
      ansible.builtin.command:
        argv: >-
          {{ ['sh', '-c', lookup('ansible.builtin.file', 'make-bundles'), 'make-bundles', 'check' if ansible_check_mode else 'write',
              'renew' if pgraft_renew | bool else 'keep', pgraft_file_path, pgraft_secrets_path]
             + pgraft_cluster.machines | map(attribute='name') | list }}
        expand_argument_vars: false
      register: pgraft_bundled
      changed_when: pgraft_bundled.rc | default(1) == 0 and (pgraft_bundled.stdout | from_json).changed
      failed_when: false
      check_mode: false
      no_log: true

    - name: Check the result of pgraftctl bundle
      ansible.builtin.fail:
        msg: "{{ pgraft_bundled.stderr | default(pgraft_bundled.msg, true) }}"
      when: pgraft_bundled.rc | default(1) != 0

    - name: Show the warnings of pgraftctl bundle
      ansible.builtin.debug:
        msg: "{{ pgraft_bundled.stderr_lines }}"
      when: pgraft_bundled.stderr != ''
