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

# A play that has none of the variables keeps the file, so that it does not stop the backups.
- name: Configure the backups
  when: elastic_etcd_backup.values() | select | list != []
  block:
    - name: Create the directory for the settings of the backups
      ansible.builtin.file:
        path: "{{ elastic_etcd_backup_piece | dirname }}"
        state: directory
        owner: root
        group: root
        mode: "0755"

    - name: Write the settings of the backups
      ansible.builtin.template:
        src: elastic-etcd.conf.j2
        dest: "{{ elastic_etcd_backup_piece }}"
        owner: root
        group: root
        mode: "0600"
      vars:
        elastic_etcd_lines: "{{ elastic_etcd_backup | dict2items | selectattr('value') | rejectattr('key', 'in', elastic_etcd_settings) | items2dict }}"
      no_log: "{{ '@' in elastic_etcd_bucket_proxy | string }}" # the URL has a password
