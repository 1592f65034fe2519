---
- name: Refuse a distribution whose package manager the role does not know
  ansible.builtin.assert:
    that: ansible_facts['os_family'] in ['Debian', 'RedHat']
    fail_msg: >-
      The role installs packages only with apt and dnf, but this host is of the family {{ ansible_facts['os_family'] }}.
      Install {{ item }} yourself, and set elastic_etcd_packages to [].
    quiet: true

- name: Install a package on Debian # noqa args[module]
  ansible.builtin.apt:
    name: "{{ omit if item.endswith('.deb') else item }}"
    deb: "{{ item if item.endswith('.deb') else omit }}"
    update_cache: "{{ not item.endswith('.deb') }}"
    cache_valid_time: "{{ 0 if elastic_etcd_repository or item.endswith('.deb') else 86400 }}"
    allow_change_held_packages: "{{ item is match('elastic-etcd-etcd-') }}"
    policy_rc_d: 101 # starts no service
  when: ansible_facts['os_family'] == 'Debian'

- name: Install a package on Fedora
  ansible.builtin.dnf:
    name: "{{ item }}"
    disable_excludes: "{{ 'main' if item | basename is match('(elastic-etcd-)?etcd') else omit }}" # see hold.yml
    disable_gpg_check: "{{ item.endswith('.rpm') }}"
  when: ansible_facts['os_family'] == 'RedHat'
