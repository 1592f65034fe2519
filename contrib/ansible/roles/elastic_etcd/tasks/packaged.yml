---
- name: Install the patch release of etcd
  ansible.builtin.include_tasks: package.yml
  # Unlike dnf, apt also compares the packaging revision.
  loop: ["elastic-etcd-etcd-{{ elastic_etcd_minor }}{{ ('=%s-*' if ansible_facts['os_family'] == 'Debian' else '-%s') % elastic_etcd_etcd_version }}"]
  when: elastic_etcd_etcd_version not in ['', elastic_etcd_minor]

- name: Install the minor version of etcd
  ansible.builtin.include_tasks: minors.yml
  vars:
    elastic_etcd_minors: ["{{ elastic_etcd_minor }}"]
  when: elastic_etcd_etcd_version != ''

- name: Create the user and the unit of etcd
  ansible.builtin.command: >-
    elastic-etcd setup --unit-only -o json --unit={{ elastic_etcd_unit | quote }} {{ '--etcd-version=' ~ elastic_etcd_minor if elastic_etcd_minor else '' }}
  register: elastic_etcd_setup
  changed_when: elastic_etcd_setup.rc == 0 and (elastic_etcd_setup.stdout | from_json).changed
  when: not elastic_etcd_before.runs
