---
- name: Create the directories of the configuration
  ansible.builtin.file:
    path: "{{ elastic_etcd_piece | dirname if elastic_etcd_by_inventory else '/etc/elastic-etcd' }}"
    state: directory
    owner: root
    group: root
    mode: "0755"

- name: Configure elastic-etcd
  ansible.builtin.template:
    src: elastic-etcd.conf.j2
    dest: /etc/elastic-etcd/elastic-etcd.conf
    owner: root
    group: root
    mode: "0600"
  vars:
    elastic_etcd_lines: "{{ elastic_etcd_configured }}"
    elastic_etcd_note: "{{ elastic_etcd_defaults_note if elastic_etcd_has_defaults else '' }}"
  notify: Restart etcd

# The list is in a separate file, because only the next start needs it. This way, adding a member
# does not restart the others.
- name: List the members
  ansible.builtin.template:
    src: elastic-etcd.conf.j2
    dest: "{{ elastic_etcd_piece }}"
    owner: root
    group: root
    mode: "0600"
  vars:
    elastic_etcd_lines:
      ELASTIC_ETCD_INITIAL_CLUSTER: "{{ lookup('ansible.builtin.template', 'members.j2') | trim }}"
      ELASTIC_ETCD_CLUSTER_SIZE: "{{ elastic_etcd_settings.ELASTIC_ETCD_CLUSTER_SIZE | default(elastic_etcd_members | length) }}"
  when: elastic_etcd_by_inventory

- name: Remove the list of members
  ansible.builtin.file:
    path: "{{ elastic_etcd_piece }}"
    state: absent
  when: not elastic_etcd_by_inventory and elastic_etcd_before.has_piece

- name: Set up encryption and the bucket
  ansible.builtin.import_tasks: backup.yml
