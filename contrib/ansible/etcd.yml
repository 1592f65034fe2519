---
# An etcd cluster: ansible-playbook -i n1,n2,n3, etcd.yml
# With mutual TLS and auth if elastic_etcd_secret is set: see docs/provisioning.md.
- name: Run etcd
  hosts: all
  become: true
  roles:
    - elastic_etcd
