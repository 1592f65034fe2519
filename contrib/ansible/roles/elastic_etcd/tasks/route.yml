---
# Determines the upgrade path: the minor versions from the oldest one that a member runs up to the
# requested one. The oldest version is a step too, because etcd only upgrades safely from the latest
# patch release of a minor version. 3.5 is the first version that has a package.
- name: Ask which versions the members run
  ansible.builtin.command: elastic-etcd status -o json --timeout=10s --unit={{ elastic_etcd_unit | quote }}
  register: elastic_etcd_status
  changed_when: false
  failed_when: elastic_etcd_serves and not ansible_check_mode and elastic_etcd_listed == []
  check_mode: false

- name: Record the upgrade path
  ansible.builtin.set_fact:
    elastic_etcd_route: "{{ range([elastic_etcd_oldest | int, 5] | max, elastic_etcd_wanted | int + 1) | map('regex_replace', '^', '3.') | list }}"

- name: Refuse a downgrade
  ansible.builtin.fail:
    msg: >-
      A member runs etcd 3.{{ elastic_etcd_running | max }}, and elastic_etcd_etcd_version is {{ elastic_etcd_etcd_version }}.
      The role does not downgrade: raise the variable, or follow "Downgrade etcd" in docs/restart.md.
  when: elastic_etcd_running | select('gt', elastic_etcd_wanted | int) | list != []

- name: Install the versions of the upgrade path
  when: elastic_etcd_route | length > 1
  block:
    - name: Install each minor version
      ansible.builtin.include_tasks: minors.yml
      vars:
        elastic_etcd_minors: "{{ elastic_etcd_route }}"

    - name: Hold the installed versions
      ansible.builtin.include_tasks: hold.yml
