---
- name: Open the firewall  # noqa: command-instead-of-shell
  ansible.builtin.shell: "{{ elastic_etcd_warning.split('To open the firewall, run: ') | last }}"
  changed_when: true
  when:
    - elastic_etcd_open_firewall | bool
    - "'To open the firewall, run: ' in elastic_etcd_warning"

- name: Warn about the firewall
  ansible.builtin.debug:
    msg: "{{ elastic_etcd_warning }}"
  when: not elastic_etcd_open_firewall | bool or 'Remove or narrow' in elastic_etcd_warning
