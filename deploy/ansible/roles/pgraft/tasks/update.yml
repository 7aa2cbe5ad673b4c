# Updates and reboots one machine at a time.  The play keeps all of them, because each must find the cluster healthy.
---
- name: Update the machines
  any_errors_fatal: true
  vars:
    pgraft_patience: "{{ pgraft_timeout }}"
  block:
    - name: Read the cluster file
      ansible.builtin.import_tasks: machines.yml

    # Without a majority this fails, and the check of health says why.
    - name: Look for an unfinished update  # noqa: run-once[task]
      ansible.builtin.command:
        argv: "{{ pgraft_as_postgres + ['kv', 'get', '--with-revision', pgraft_progress_key] }}"
        chdir: /
      register: pgraft_stored
      changed_when: false
      failed_when: false
      check_mode: false
      run_once: true

    - name: Continue where it has stopped
      ansible.builtin.set_fact:
        pgraft_revision: "{{ pgraft_lines[0] }}"
        pgraft_done: "{{ (pgraft_lines[1] | from_json).done }}"
        pgraft_turn: "{{ [(pgraft_lines[1] | from_json).turn] | intersect(pgraft_names_in_play) | join }}"
      vars:
        pgraft_lines: "{{ pgraft_stored.stdout_lines if pgraft_stored.rc == 0 else ['0', {'done': [], 'turn': ''} | to_json] }}"

    - name: Check the cluster
      ansible.builtin.import_tasks: healthy.yml
      vars:
        pgraft_patience: "{{ [pgraft_timeout | int, 10 if pgraft_turn == '' else 120] | min }}"
        pgraft_to_reboot: "{{ pgraft_names_in_play }}"
        pgraft_consequence: The cluster is not healthy, so no machine was updated.

    - name: Check that the progress was readable  # noqa: run-once[task]
      ansible.builtin.fail:
        msg: "{{ pgraft_stored.stderr }}"
      when: pgraft_stored.rc not in [0, 4]
      run_once: true

    - name: Check that this is the machine of the cluster file
      ansible.builtin.assert:
        that:
          - pgraft_seen.status.cluster == pgraft_cluster.cluster
          - pgraft_seen.self.name == pgraft_name
          - "{'name': pgraft_name, 'address': pgraft_seen.self.address} in pgraft_cluster.machines"
        fail_msg: >-
          This host is "{{ pgraft_seen.self.name }}" at {{ pgraft_seen.self.address }} in the cluster "{{ pgraft_seen.status.cluster }}",
          and not "{{ pgraft_name }}" of the cluster file. Correct the inventory.
        quiet: true

    - name: Refresh the lists of packages
      ansible.builtin.apt:
        update_cache: true
        lock_timeout: "{{ pgraft_timeout }}"
      changed_when: false

    - name: Look for new packages
      ansible.builtin.apt:
        upgrade: "{{ pgraft_upgrade }}"
      check_mode: true
      register: pgraft_packages
      changed_when: ansible_check_mode and pgraft_packages is changed

    # An unfinished update may be old, so a machine that it has done can be due again.
    - name: Find the machines that are due
      ansible.builtin.set_fact:
        pgraft_is_due: "{{ pgraft_name not in pgraft_done or pgraft_name == pgraft_turn or pgraft_packages.stdout is search('^Inst ', multiline=true) }}"

    - name: Show the order  # noqa: run-once[task]
      ansible.builtin.debug:
        msg: "{{ pgraft_order | join(', ') }}"
      changed_when: ansible_check_mode and pgraft_order | length > 0
      run_once: true

    - name: Take the machines in turn
      ansible.builtin.include_tasks: turn.yml
      loop: "{{ range(pgraft_order | length) | list }}"
      loop_control:
        loop_var: pgraft_round
      when: not ansible_check_mode

    - name: Record the end of the update  # noqa: run-once[task]
      ansible.builtin.command:
        argv: "{{ pgraft_as_postgres + ['kv', 'del', '--if-revision', pgraft_revision, pgraft_progress_key] }}"
        chdir: /
      changed_when: false
      run_once: true
