---
# Installs the minor versions in elastic_etcd_minors. Files in elastic_etcd_packages may have brought them.
- name: Look for the packages of etcd
  ansible.builtin.find:
    paths: "{{ elastic_etcd_dir }}"
    patterns: etcd
    recurse: true
  register: elastic_etcd_programs

- name: Install those that are missing
  ansible.builtin.include_tasks: package.yml
  loop: >-
    {{ elastic_etcd_minors | reject('in', elastic_etcd_programs.files | map(attribute='path') | map('dirname') | map('basename') | list)
       | map('regex_replace', '^', 'elastic-etcd-etcd-') | list }}
