---
# None of these files needs a restart of etcd, because each run of elastic-etcd reads them.
- name: Install the keys for the bucket
  ansible.builtin.copy:
    content: |
      [default]
      aws_access_key_id = {{ elastic_etcd_bucket_access_key | trim }}
      aws_secret_access_key = {{ elastic_etcd_bucket_secret_key | trim }}
    dest: /etc/elastic-etcd/bucket-credentials
    owner: root
    group: root
    mode: "0600"
  no_log: true
  diff: false
  when: elastic_etcd_bucket_key_count | int > 0

- name: Install the CA of the bucket
  ansible.builtin.copy:
    content: "{{ elastic_etcd_bucket_ca | trim }}\n"
    dest: "{{ elastic_etcd_bucket_ca_file }}"
    owner: root
    group: root
    mode: "0644"
  when: elastic_etcd_bucket_ca is truthy

- name: Create the directory for the settings of the backups
  ansible.builtin.file:
    path: "{{ elastic_etcd_backup_piece | dirname }}"
    state: directory
    owner: root
    group: root
    mode: "0755"
  when: elastic_etcd_backup.values() | select | list != []

# An unset variable keeps its line, so that a play without it does not stop the backups. A name in
# elastic_etcd_settings loses its line, which would override that setting.
- name: Write the settings of the backups
  ansible.builtin.lineinfile:
    path: "{{ elastic_etcd_backup_piece }}"
    regexp: ^{{ item }}=
    line: "{{ lookup('ansible.builtin.template', 'elastic-etcd.conf.j2').splitlines() | last }}"
    state: "{{ 'absent' if item in elastic_etcd_settings else 'present' }}"
    create: true
    owner: root
    group: root
    mode: "0600"
  vars:
    elastic_etcd_lines: "{{ {item: (elastic_etcd_backup[item] | trim).splitlines() | join(',')} }}"
  loop: "{{ elastic_etcd_backup | list }}"
  when: elastic_etcd_backup[item] is truthy or item in elastic_etcd_settings
  no_log: "{{ '@' in elastic_etcd_bucket_proxy | string }}" # the URL has a password
  diff: false # the file may have one from an earlier play
