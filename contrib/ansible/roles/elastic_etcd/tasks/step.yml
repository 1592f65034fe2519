---
# For each minor version, the first host saves a snapshot. Exit status 75 means "try again": the
# cluster takes a few seconds to agree on the version of the previous step.
- name: Upgrade to etcd {{ item[0] ~ ' on ' ~ item[1] }}
  ansible.builtin.command: >-
    elastic-etcd upgrade --this-host --to={{ item[0] }} --unit={{ elastic_etcd_unit | quote }} {{ '--yes' if 3 in elastic_etcd_restart_if else '' }}
    {{ '--ignore-patroni' if elastic_etcd_ignore_patroni | bool else '' }} -o json
  register: elastic_etcd_step
  until: elastic_etcd_step.rc | default(0) != 75
  retries: 30
  delay: 5
  changed_when: true
  any_errors_fatal: true
  when: inventory_hostname == item[1] and item[0] in elastic_etcd_steps

- name: Show what Patroni needs after the upgrade
  ansible.builtin.debug:
    msg: "{{ elastic_etcd_report.patroni_warnings }}"
  vars:
    elastic_etcd_report: "{{ elastic_etcd_step.stdout | default('{}', true) | from_json }}"
  when: elastic_etcd_report.patroni_warnings is defined
