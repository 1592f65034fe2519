---
- name: Upgrade etcd
  any_errors_fatal: true
  block:
    - name: Determine the upgrade path
      ansible.builtin.import_tasks: route.yml
      vars:
        elastic_etcd_serves: true

    # The binary from a package is below /usr/libexec. After an update of the package, the link ends
    # with "(deleted)".
    - name: Ask which program etcd runs
      ansible.builtin.shell: readlink /proc/$(systemctl show --value -p MainPID {{ elastic_etcd_unit | quote }})/exe
      register: elastic_etcd_program
      changed_when: false
      failed_when: false
      check_mode: false

    - name: Record the upgrade steps of this host
      ansible.builtin.set_fact:
        elastic_etcd_steps: >-
          {{ elastic_etcd_route | select('version', elastic_etcd_own, '>=')
             | reject('eq', elastic_etcd_program.stdout
               | regex_replace('^(?:' ~ elastic_etcd_dir ~ '/|/usr/libexec/elastic-etcd/etcd-)(.*)/etcd$', '\1')) | list }}
      vars:
        elastic_etcd_own: >-
          {{ elastic_etcd_listed | selectattr('self') | map(attribute='version') | select | map('regex_search', '^[0-9]+[.][0-9]+') | first | default('0') }}

    - name: Run the upgrade steps
      when: elastic_etcd_turns != []
      block:
        - name: Refuse to leave members two minor versions behind
          ansible.builtin.fail:
            msg: >-
              etcd goes from 3.{{ elastic_etcd_oldest }} to {{ elastic_etcd_minor }} only if all {{ elastic_etcd_listed | length }} members
              take each step together. Run the play for all of them, without --limit and serial.
          when: elastic_etcd_wanted | int - elastic_etcd_oldest | int > 1 and elastic_etcd_listed | length > ansible_play_batch | length

        # Each host gets a task of its own, because with throttle the other hosts would continue
        # after a failure.
        - name: Upgrade one host after the other
          ansible.builtin.include_tasks: step.yml
          loop: "{{ elastic_etcd_turns | product(ansible_play_batch) | list }}"
