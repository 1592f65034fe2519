---
# Sets up an etcd cluster: ansible-playbook -i n1,n2,n3, etcd.yml
#
# Set elastic_etcd_secret, which gives the cluster mutual TLS and auth. See docs/ansible.md.
- name: Run etcd
  hosts: all
  become: true
  roles:
    - elastic_etcd
