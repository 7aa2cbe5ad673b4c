# Runs "pgraftctl bundle" on the workstation, and reads the bundles into pgraft_bundles.
---
- name: Create the bundles on the workstation  # noqa: run-once[task]
  run_once: true
  delegate_to: localhost
  check_mode: false
  vars:
    ansible_become: false
    pgraft_directory: "{{ pgraft_copy.path | default(pgraft_secrets_path) }}"
    pgraft_manifest: "{{ pgraft_directory }}/manifest"
  block:
    - name: Create a directory for the dry run
      ansible.builtin.tempfile:
        state: directory
        prefix: pgraft-check.
      register: pgraft_copy
      when: ansible_check_mode
      changed_when: false

    - name: Copy the secrets for the dry run
      ansible.builtin.command:
        argv: [cp, -RL, "{{ pgraft_secrets_path }}/.", "{{ pgraft_directory }}"]
        expand_argument_vars: false
      when: ansible_check_mode and pgraft_secrets_path is exists
      changed_when: false

    - name: Look at the manifest
      ansible.builtin.stat:
        path: "{{ pgraft_manifest }}"
      register: pgraft_old_manifest

    - name: Run pgraftctl bundle
      ansible.builtin.command:
        argv: "{{ ['pgraftctl', 'bundle', pgraft_file_path, pgraft_directory] + (['--renew'] if pgraft_renew | bool else []) }}"
        expand_argument_vars: false
      register: pgraft_bundled
      changed_when: >-
        pgraft_bundled.rc == 0 and
        lookup('ansible.builtin.file', pgraft_manifest, rstrip=false) | hash('sha1') != pgraft_old_manifest.stat.checksum | default('')

    - name: Show the warnings of pgraftctl bundle
      ansible.builtin.debug:
        msg: "{{ pgraft_bundled.stderr_lines }}"
      when: pgraft_bundled.stderr != ''

    - name: Read the bundles
      ansible.builtin.slurp:
        src: "{{ pgraft_directory }}/{{ item.name }}.bundle"
      loop: "{{ pgraft_cluster.machines }}"
      register: pgraft_bundles
      no_log: true

  always:
    - name: Remove the copy of the secrets
      ansible.builtin.file:
        path: "{{ pgraft_copy.path }}"
        state: absent
      when: pgraft_copy.path is defined
      changed_when: false
