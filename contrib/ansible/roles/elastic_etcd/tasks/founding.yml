---
# A play bootstraps a cluster only if it has verified on every member that etcd has never run there.
# A host that is excluded, unreachable or has failed might have the data of an existing cluster.
- name: Look for traces of a cluster
  ansible.builtin.command: elastic-etcd plan -o json -dead-after=1s -timeout=5s
  register: elastic_etcd_plan
  changed_when: false
  failed_when: not elastic_etcd_plan.stdout
  check_mode: false

- name: Record whether this host has found any traces
  ansible.builtin.set_fact:
    elastic_etcd_blank: >-
      {{ elastic_etcd_seen.disk.state == 'fresh' and not elastic_etcd_seen.disk.record.spent | default(false)
         and 'archives' not in elastic_etcd_seen.disk and 'clusters' not in elastic_etcd_seen and 'views' not in elastic_etcd_seen }}
  vars:
    elastic_etcd_seen: "{{ (elastic_etcd_plan.stdout | from_json).observation }}"

- name: Bootstrap if no member has found any traces
  ansible.builtin.set_fact:
    elastic_etcd_founds: >-
      {{ elastic_etcd_members | difference(ansible_play_batch) == []
         and elastic_etcd_members | map('extract', hostvars) | map(attribute='elastic_etcd_blank', default=false) | list is all }}
