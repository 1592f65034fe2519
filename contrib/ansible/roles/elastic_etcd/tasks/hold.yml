---
# An unattended upgrade of the distribution's package would restart etcd at an arbitrary time. An
# upgrade of our package would change the binary at the next start, without a snapshot or a check.
#
# This does not use package_facts, because that would read rpm's list on a host that has both
# package managers.
- name: Ask which packages of etcd are installed # noqa command-instead-of-module
  ansible.builtin.command:
    argv: "{{ elastic_etcd_queries[ansible_facts['os_family']] + ['elastic-etcd-etcd-*'] }}"
  vars:
    elastic_etcd_queries:
      Debian: [dpkg-query, --show, "--showformat=${db:Status-Status} ${Package}\\n", etcd-server]
      RedHat: [rpm, --query, --all, "--queryformat=installed %{NAME}\\n", etcd]
  register: elastic_etcd_query
  changed_when: false
  failed_when: false
  check_mode: false
  when: ansible_facts['os_family'] in ['Debian', 'RedHat']

- name: Exclude the etcd packages from unattended upgrades on Debian
  ansible.builtin.dpkg_selections:
    name: "{{ item }}"
    selection: hold
  loop: "{{ elastic_etcd_held if ansible_facts['os_family'] == 'Debian' else [] }}"

# This uses excludepkgs, because versionlock needs a plugin. Existing entries of the option are
# kept.
- name: Exclude the etcd packages from unattended upgrades on Fedora and RHEL
  when: ansible_facts['os_family'] == 'RedHat' and elastic_etcd_held != []
  block:
    - name: Add the option excludepkgs to dnf.conf
      ansible.builtin.replace:
        path: /etc/dnf/dnf.conf
        regexp: '^\[main\](?!(?:\n(?!\[).*)*\nexcludepkgs *=).*$'
        replace: '[main]\nexcludepkgs='

    - name: Add the packages to excludepkgs
      ansible.builtin.replace:
        path: /etc/dnf/dnf.conf
        regexp: '^(\[main\].*(?:\n(?!\[).*)*\nexcludepkgs *=(?!(?:.*[ ,])?{{ item | regex_escape }}(?:[ ,]|$)).*)$'
        replace: '\1 {{ item }}'
      loop: "{{ elastic_etcd_held }}"
