---
# If a stopped member has another name or data directory, the role's settings would hide its data.
# plan exits with status 2 if the unit sets no member name, and is then run again with etcd's
# default.
- name: Look for the data of a member
  ansible.builtin.shell: |
    plan() { elastic-etcd plan -o json --unit={{ elastic_etcd_unit | quote }} -dead-after=1s -timeout=5s "$@"; }
    plan || [ $? != 2 ] || plan -name=default
  register: elastic_etcd_data
  changed_when: false
  failed_when: not elastic_etcd_data.stdout
  check_mode: false

- name: Refuse a member that is stopped
  ansible.builtin.fail:
    msg: >-
      {{ elastic_etcd_unit }} is stopped, and has data in {{ (elastic_etcd_data.stdout | from_json).policy.data_dir }}.
      If this host is a member, start etcd, so that the next play can adopt it. If the data is only that of the package's
      first start, move it away.
  when: (elastic_etcd_data.stdout | from_json).observation.disk.state != 'fresh'

- name: Configure the host
  ansible.builtin.include_tasks: configure.yml
