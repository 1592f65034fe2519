---
# Sets up an etcd cluster: ansible-playbook -i n1,n2,n3, etcd.yml
#
# If elastic_etcd_secret is set, the cluster has mutual TLS and auth. See docs/reference/provisioning.md.
- name: Run etcd
  hosts: all
  become: true
  roles:
    - elastic_etcd
