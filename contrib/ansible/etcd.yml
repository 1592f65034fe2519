---
# An etcd cluster: ansible-playbook -i n1,n2,n3, etcd.yml
- name: Run etcd
  hosts: all
  become: true
  roles:
    - elastic_etcd
