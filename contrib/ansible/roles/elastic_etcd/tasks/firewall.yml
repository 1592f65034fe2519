---
- name: Open the firewall  # noqa: command-instead-of-shell
  ansible.builtin.shell: "{{ elastic_etcd_finding.firewall.command }}"
  changed_when: true
  when:
    - elastic_etcd_open_firewall | bool
    - elastic_etcd_finding.firewall.command != ''

- name: Warn about the firewall
  ansible.builtin.debug:
    msg: "{{ elastic_etcd_finding.text }}"
  when: not elastic_etcd_open_firewall | bool or elastic_etcd_finding.firewall.denials != []
