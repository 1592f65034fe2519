---
galaxy_info:
  role_name: elastic_etcd
  author: elastic-etcd
  description: Bootstrap, join or resume an etcd cluster with elastic-etcd
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [all]
    - name: Fedora
      versions: [all]
dependencies: []
