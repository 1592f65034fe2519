---
# The minor versions from the oldest that a member runs up to the wanted one. That oldest is a step
# too, because etcd upgrades safely only from its last patch release. 3.5 is the first that has a package.
- name: Ask which versions the members run
  ansible.builtin.command: elastic-etcd status -o json --timeout=10s --unit={{ elastic_etcd_unit | quote }}
  register: elastic_etcd_status
  changed_when: false
  failed_when: elastic_etcd_serves and not ansible_check_mode and not elastic_etcd_status.stdout
  check_mode: false

- name: Note the route
  ansible.builtin.set_fact:
    elastic_etcd_route: "{{ range([elastic_etcd_oldest | int, 5] | max, elastic_etcd_wanted | int + 1) | map('regex_replace', '^', '3.') | list }}"

- name: Refuse a downgrade
  ansible.builtin.fail:
    msg: >-
      A member runs etcd 3.{{ elastic_etcd_running | max }}, and elastic_etcd_etcd_version is {{ elastic_etcd_etcd_version }}.
      The role does not downgrade: raise the variable, or follow "Downgrade etcd" in docs/restart.md.
  when: elastic_etcd_running | select('gt', elastic_etcd_wanted | int) | list != []

- name: Install the versions on the way
  when: elastic_etcd_route | length > 1
  block:
    - name: Install them
      ansible.builtin.include_tasks: minors.yml
      vars:
        elastic_etcd_minors: "{{ elastic_etcd_route }}"

    - name: Hold them
      ansible.builtin.include_tasks: hold.yml
