---
# Restarts one host at a time, and only when its etcd can stop safely. An etcd that this play has
# just started needs no restart, because it already has the new configuration.
#
# After a refusal of "status --can-stop" (exit status 78), as for an old Patroni, restart decides. It
# has the same checks, and knows whether to ignore Patroni.
#
# Standard output has only the JSON of restart, which the next handler reads.
#
# Ansible forgets a handler that has failed. The file in /run therefore records which invocation of
# etcd needs the restart, so that the next play can retry it.
- name: Restart etcd
  ansible.builtin.shell: |
    elastic-etcd status --can-stop >&2
    code=$?
    [ $code != 78 ] || code=0
    systemctl show --value -p InvocationID {{ elastic_etcd_unit | quote }} >/run/elastic-etcd-restart-due
    ignore={{ '--ignore-patroni' if elastic_etcd_ignore_patroni | bool else '' }}
    case $code in
    {{ elastic_etcd_restart_if | join('|') }}) ;;
    *) exit 75 ;;
    esac
    [ $code != 0 ] || exec elastic-etcd restart -o json $ignore --unit={{ elastic_etcd_unit | quote }}
    [ $code != 3 ] || exec elastic-etcd restart -o json --yes $ignore --unit={{ elastic_etcd_unit | quote }}
    systemctl restart {{ elastic_etcd_unit | quote }}
  register: elastic_etcd_restart
  until: elastic_etcd_restart.rc in [0, 78]
  retries: 30
  delay: 10
  throttle: 1
  changed_when: true
  when: elastic_etcd_before.runs and not elastic_etcd_founds | default(false)

- name: Show what Patroni needs after the restart
  ansible.builtin.debug:
    msg: "{{ elastic_etcd_report.patroni_warnings }}"
  vars:
    elastic_etcd_report: "{{ elastic_etcd_restart.stdout | default('{}', true) | from_json }}"
  listen: Restart etcd
  when: elastic_etcd_report.patroni_warnings is defined
