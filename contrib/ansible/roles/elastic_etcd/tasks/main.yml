---
- name: Refuse packages that cannot be verified
  ansible.builtin.assert:
    that: elastic_etcd_packages | select('search', '://') | length == 0
    fail_msg: Download the package with ansible.builtin.get_url and its checksum, and give the path of the file.

- name: Refuse a version of etcd that has no package
  ansible.builtin.fail:
    msg: elastic_etcd_etcd_version is {{ elastic_etcd_etcd_version | to_json }}. Give 3.5 or later, in quotes, such as "3.7" or "3.7.5".
  when: elastic_etcd_etcd_version is not string or elastic_etcd_etcd_version is not match('(3[.]([5-9]|[1-9][0-9])([.][0-9]+)?)?$')

- name: Refuse a private key as a recipient
  ansible.builtin.fail:
    msg: elastic_etcd_snapshot_recipient contains a private key. Give the public key, which "age-keygen -y FILE" prints.
  when: "'AGE-SECRET-KEY-' in elastic_etcd_snapshot_recipient | upper"

- name: Refuse a bucket without encryption
  ansible.builtin.fail:
    msg: Only encrypted snapshots are uploaded to elastic_etcd_snapshot_bucket. Set elastic_etcd_snapshot_recipient.
  when:
    - elastic_etcd_snapshot_bucket is truthy and elastic_etcd_snapshot_bucket != 'no'
    - not elastic_etcd_snapshot_recipient and 'ELASTIC_ETCD_SNAPSHOT_RECIPIENT' not in elastic_etcd_settings

- name: Refuse incomplete keys for the bucket
  ansible.builtin.fail:
    msg: Set both elastic_etcd_bucket_access_key and elastic_etcd_bucket_secret_key, or neither.
  when: elastic_etcd_bucket_key_count | int == 1

- name: Refuse two uses of the secret
  ansible.builtin.fail:
    msg: Set either elastic_etcd_secret or elastic_etcd_signing_secret, but not both.
  when: elastic_etcd_has_secret and elastic_etcd_signs

- name: Inspect the host
  ansible.builtin.import_tasks: survey.yml

- name: Refuse to remove the secret from a host
  ansible.builtin.fail:
    msg: This host has a secret, and would lose TLS without it. Set elastic_etcd_secret.
  when:
    - elastic_etcd_before.secret_file != '' and not elastic_etcd_adopts
    - not elastic_etcd_has_secret and 'ELASTIC_ETCD_SECRET_FILE' not in elastic_etcd_settings

- name: Refuse plain http unless it is chosen
  ansible.builtin.fail:
    msg: >-
      Without TLS, anyone who reaches etcd could read and write all keys. Set elastic_etcd_secret to the output of
      "elastic-etcd secret new", or accept that with elastic_etcd_scheme=http.
  when:
    - not elastic_etcd_scheme and not elastic_etcd_secret and not elastic_etcd_adopts
    - not (elastic_etcd_stopped and elastic_etcd_before.has_data)
    - "'ELASTIC_ETCD_SECRET_FILE' not in elastic_etcd_settings and 'ETCD_LISTEN_CLIENT_URLS' not in elastic_etcd_settings"

- name: Set up the secret
  ansible.builtin.include_tasks: secret.yml
  when: elastic_etcd_has_secret or elastic_etcd_signs

# This comes before the packages, so that etcd is already configured when it first starts.
- name: Configure the host
  ansible.builtin.include_tasks: configure.yml
  when: not elastic_etcd_adopts and (elastic_etcd_previews or not elastic_etcd_stopped)

- name: Use the repository on Debian
  ansible.builtin.get_url:
    url: "{{ elastic_etcd_repository }}/elastic-etcd.sources"
    dest: /etc/apt/sources.list.d/elastic-etcd.sources
    owner: root
    group: root
    mode: "0644"
  when: elastic_etcd_repository != '' and ansible_facts['os_family'] == 'Debian'

- name: Use the repository on Fedora
  ansible.builtin.get_url:
    url: "{{ elastic_etcd_repository }}/elastic-etcd.repo"
    dest: /etc/yum.repos.d/elastic-etcd.repo
    owner: root
    group: root
    mode: "0644"
  when: elastic_etcd_repository != '' and ansible_facts['os_family'] == 'RedHat'

- name: Say what check mode cannot try
  ansible.builtin.debug:
    msg: Without --check, the role would now install the packages, and {{ 'adopt' if elastic_etcd_adopts else 'start' }} etcd.
  changed_when: true
  when: elastic_etcd_previews

- name: Install and run etcd
  ansible.builtin.include_tasks: install.yml
  when: not elastic_etcd_previews
