---
- name: Look for the snapshot timer # noqa command-instead-of-module
  ansible.builtin.command: systemctl show --value -p LoadState elastic-etcd-snapshot.timer
  register: elastic_etcd_timer
  changed_when: false
  check_mode: false

- name: Save a snapshot every day
  ansible.builtin.systemd:
    name: elastic-etcd-snapshot.timer
    enabled: true
    state: started
  when: elastic_etcd_timer.stdout == 'loaded'

- name: Warn that there are no snapshots
  ansible.builtin.debug:
    msg: >-
      elastic-etcd-snapshot.timer is {{ elastic_etcd_timer.stdout }}, so this host saves no snapshots:
      install the package of elastic-etcd, or run elastic-etcd snapshot save every day
  when: elastic_etcd_timer.stdout != 'loaded'
