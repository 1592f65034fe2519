---
# For sites that do not allow a CA key on their hosts. This is etcd.yml with your own certificates
# instead of elastic_etcd_secret, and with the password that elastic-etcd needs once authentication
# is enabled. docs/reference/tls-and-auth.md explains how to create the certificates, and how to enable
# authentication afterwards. Create them in this directory, for the host names of the inventory.
- name: Run etcd with TLS, ready for authentication
  hosts: all
  become: true
  vars:
    elastic_etcd_scheme: https
    elastic_etcd_settings:
      ELASTIC_ETCD_CACERT: /etc/etcd/ca.pem
      ELASTIC_ETCD_CERT: /etc/etcd/host.pem
      ELASTIC_ETCD_KEY: /etc/etcd/host-key.pem
      ELASTIC_ETCD_USER: root
      ELASTIC_ETCD_PASSWORD_FILE: /etc/elastic-etcd/password
      ETCD_TRUSTED_CA_FILE: /etc/etcd/ca.pem
      ETCD_CERT_FILE: /etc/etcd/host.pem
      ETCD_KEY_FILE: /etc/etcd/host-key.pem
      ETCD_CLIENT_CERT_AUTH: "true"
      ETCD_PEER_TRUSTED_CA_FILE: /etc/etcd/ca.pem
      ETCD_PEER_CERT_FILE: /etc/etcd/host.pem
      ETCD_PEER_KEY_FILE: /etc/etcd/host-key.pem
      ETCD_PEER_CLIENT_CERT_AUTH: "true"
      ETCD_PEER_CERT_ALLOWED_CN: etcd-member
      ETCD_AUTO_COMPACTION_RETENTION: 1h
  pre_tasks:
    # These tasks must run before the package is installed, because the package starts etcd.
    - name: Create the user of etcd
      ansible.builtin.user:
        name: etcd
        system: true
        home: /var/lib/etcd
        create_home: false
        shell: /usr/sbin/nologin

    - name: Create the directories
      ansible.builtin.file:
        path: "{{ item.path }}"
        state: directory
        owner: "{{ item.owner | default('root') }}"
        group: root
        mode: "{{ item.mode | default('0755') }}"
      loop:
        - { path: /etc/etcd }
        - { path: /etc/elastic-etcd }
        - { path: /var/lib/etcd, owner: etcd, mode: "0700" }

    - name: Copy the certificates and the password
      ansible.builtin.copy:
        src: "{{ item.src }}"
        dest: "{{ item.dest }}"
        owner: "{{ item.owner | default('root') }}"
        group: root
        mode: "{{ item.mode | default('0600') }}"
      loop:
        - { src: ca.pem, dest: /etc/etcd/ca.pem, mode: "0644" }
        - { src: "{{ inventory_hostname }}/host.pem", dest: /etc/etcd/host.pem, mode: "0644" }
        - { src: "{{ inventory_hostname }}/host-key.pem", dest: /etc/etcd/host-key.pem, owner: etcd }
        - { src: password, dest: /etc/elastic-etcd/password }
  roles:
    - elastic_etcd
