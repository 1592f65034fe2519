---
# The role stops at the first package that fails. A loop in a single task would continue, and could
# install etcd without elastic-etcd. That etcd would bootstrap a cluster of its own.
- name: Install the packages
  ansible.builtin.include_tasks: package.yml
  loop: "{{ elastic_etcd_packages | reject('in', ['etcd', 'etcd-server'] if elastic_etcd_adopts or elastic_etcd_etcd_version else []) | list }}"

- name: Use our packages of etcd
  ansible.builtin.include_tasks: packaged.yml
  when: elastic_etcd_etcd_version != '' or elastic_etcd_packages | select('search', 'elastic-etcd-etcd-') | list != []

- name: Hold the packages of etcd
  ansible.builtin.import_tasks: hold.yml

- name: Configure a host whose etcd is installed and stopped
  ansible.builtin.include_tasks: stopped.yml
  when: elastic_etcd_stopped

- name: Adopt the etcd of the host
  ansible.builtin.include_tasks: adopt.yml
  when: elastic_etcd_adopts

- name: Reload systemd to apply the configuration
  ansible.builtin.systemd:
    daemon_reload: true

- name: Check the configuration
  ansible.builtin.command: elastic-etcd check-config -o json
  register: elastic_etcd_check
  changed_when: false

# check-config knows the ports and the firewall zone. Its finding has the command that opens the
# ports.
- name: Handle a closed firewall
  ansible.builtin.include_tasks: firewall.yml
  loop: >-
    {{ (elastic_etcd_check.stdout | default('{}', true) | from_json).findings | default([])
       | selectattr('firewall', 'defined') | list }}
  loop_control:
    loop_var: elastic_etcd_finding

- name: Enable the maintenance timer, which renews the certificates and executes rolling operations
  ansible.builtin.systemd:
    name: elastic-etcd-maintain.timer
    enabled: true
    state: started
  when: elastic_etcd_has_secret or elastic_etcd_signs

# The timer is only enabled until etcd has run, so that you can disable it permanently with
# systemctl.
- name: Enable the daily snapshot on a new host
  ansible.builtin.include_tasks: snapshots.yml
  when: elastic_etcd_daily_snapshot | bool and elastic_etcd_has_defaults and elastic_etcd_unused

- name: Decide whether this play bootstraps the cluster
  ansible.builtin.include_tasks: founding.yml
  when: elastic_etcd_by_inventory and not elastic_etcd_before.has_run

# A host must join with the etcd version of its cluster, which may be older than the requested one.
- name: Install the version of the cluster
  ansible.builtin.include_tasks: route.yml
  vars:
    elastic_etcd_serves: false
  when: elastic_etcd_etcd_version != '' and not elastic_etcd_before.runs and not elastic_etcd_founds

- name: Find a restart that an earlier play has left undone
  ansible.builtin.shell: >-
    run=$(systemctl show --value -p InvocationID {{ elastic_etcd_unit | quote }}) &&
    [ -n "$run" ] && grep -qxF "$run" /run/elastic-etcd-restart-due
  register: elastic_etcd_undone
  changed_when: elastic_etcd_undone.rc == 0
  failed_when: false
  check_mode: false
  notify: Restart etcd
  when: elastic_etcd_before.runs

- name: Run etcd
  ansible.builtin.import_tasks: start.yml

- name: Upgrade etcd to the requested version
  ansible.builtin.include_tasks: upgrade.yml
  when: elastic_etcd_etcd_version != ''
