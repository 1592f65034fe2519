---
# Installs the minor versions in elastic_etcd_minors, unless files in elastic_etcd_packages have
# already provided them.
- name: Look for the packages of etcd
  ansible.builtin.stat:
    path: "{{ elastic_etcd_dir }}/{{ item }}/etcd"
    follow: true
    get_checksum: false
  loop: "{{ elastic_etcd_minors }}"
  register: elastic_etcd_programs

- name: Install the missing packages of etcd
  ansible.builtin.include_tasks: package.yml
  loop: >-
    {{ elastic_etcd_programs.results | rejectattr('stat.exists') | map(attribute='item')
       | map('regex_replace', '^', 'elastic-etcd-etcd-') | list }}
