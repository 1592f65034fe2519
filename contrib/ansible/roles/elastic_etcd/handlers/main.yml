---
# One host after the other, and only while it may stop. With hold, no other host stops
# meanwhile, such as for an update. If the cluster cannot record that (78), the first answer must
# still be true. An etcd that has just started has the new configuration.
- name: Restart etcd
  ansible.builtin.shell: |
    elastic-etcd status --can-stop
    code=$?
    case $code in
    {{ elastic_etcd_restart_if | join('|') }}) ;;
    *) exit 75 ;;
    esac
    if [ $code = 0 ]; then
      elastic-etcd hold --timeout=1m --unit={{ elastic_etcd_unit | quote }} ||
        { [ $? = 78 ] && elastic-etcd status --can-stop; } || exit 75
    fi
    systemctl restart {{ elastic_etcd_unit | quote }}
  register: elastic_etcd_restart
  until: elastic_etcd_restart.rc == 0
  retries: 30
  delay: 10
  throttle: 1
  changed_when: true
  when: elastic_etcd_before.runs and not elastic_etcd_founds | default(false)
