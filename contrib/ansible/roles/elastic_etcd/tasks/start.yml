---
- name: Start etcd
  block:
    # The timer revokes the permission to bootstrap if this play is interrupted. etcd is stopped,
    # because an earlier start may still be waiting without that permission.
    - name: Permit the bootstrap
      ansible.builtin.shell: |
        set -e
        piece={{ elastic_etcd_founding_piece }}
        systemctl stop elastic-etcd-founding.timer 2>/dev/null || true
        systemd-run --collect --unit=elastic-etcd-founding --on-active={{ elastic_etcd_start_timeout | int + 60 }} rm -f $piece
        install -d -m 755 /run/elastic-etcd ${piece%/*}
        umask 022
        echo ELASTIC_ETCD_INITIAL_CLUSTER_STATE=new >$piece
        systemctl daemon-reload
        systemctl stop {{ elastic_etcd_unit | quote }}
      changed_when: true
      when: elastic_etcd_founds

    # An initial member waits for the others. With no_block, that works however many hosts Ansible
    # handles in parallel.
    - name: Start the unit
      ansible.builtin.systemd:
        name: "{{ elastic_etcd_unit }}"
        enabled: true
        state: started
        no_block: true

    # If this play bootstraps, no member can come, so records or snapshots of an earlier cluster end the wait at once.
    - name: Wait for etcd
      ansible.builtin.shell: |
        unit={{ elastic_etcd_unit | quote }} left={{ elastic_etcd_start_timeout | int }}
        refused() { systemctl is-failed --quiet "$unit" && [ -z "$(systemctl show --value -p Job "$unit")" ]; }
        has_past() {
          {{ elastic_etcd_founds | ternary('true', 'false') }} &&
            systemctl show --value -p StatusText "$unit" | grep -qF '(founder-has-past)'
        }
        until systemctl is-active --quiet "$unit"; do
          if refused || has_past || [ $((left -= 1)) -lt 0 ]; then
            systemctl status --no-pager --full "$unit"
            exit 1
          fi
          sleep 1
        done
      changed_when: false

  rescue:
    - name: Say why etcd does not run
      ansible.builtin.fail:
        msg: >-
          etcd does not run, and the task before says why.
          {% if elastic_etcd_by_inventory and not elastic_etcd_founds %}
          This play has founded no cluster. That takes all hosts of the group "{{ elastic_etcd_group }}" at once,
          without data and without the file {{ elastic_etcd_mark }}.
          {% endif %}

  always:
    # A start that is still waiting has already read the permission, so it is restarted.
    - name: Revoke the permission to bootstrap
      ansible.builtin.shell: |
        set -e
        unit={{ elastic_etcd_unit | quote }}
        rm -f {{ elastic_etcd_founding_piece }}
        systemctl stop elastic-etcd-founding.timer 2>/dev/null || true
        systemctl daemon-reload
        [ "$(systemctl show --value -p SubState "$unit")" != condition ] || systemctl restart --no-block "$unit"
      changed_when: true
      when: elastic_etcd_founds

# Without this file, hosts whose data disks are all lost or not mounted would look new.
- name: Record that the cluster exists
  ansible.builtin.copy:
    content: "etcd has run on this host. While any member has this file, Ansible founds no cluster.\n"
    dest: "{{ elastic_etcd_mark }}"
    owner: root
    group: root
    mode: "0644"
  when: elastic_etcd_by_inventory
