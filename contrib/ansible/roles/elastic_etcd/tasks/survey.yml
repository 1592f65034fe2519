---
# This is a shell script, because elastic-etcd may not be installed yet.
- name: Collect the state of the host # noqa risky-shell-pipe
  ansible.builtin.shell: |
    unit={{ elastic_etcd_unit | quote }} conf=/etc/elastic-etcd/elastic-etcd.conf
    is() { if "$@" 2>/dev/null; then echo true; else echo false; fi; }
    value() { sed -n "s/^$1=\"\{0,1\}\([^\"]*\).*/\1/p" "$2" 2>/dev/null; }
    secrets() { grep -osi '{{ elastic_etcd_secret_pattern }}' {{ elastic_etcd_secret_file }} | tr A-Z a-z; }
    sets() { name=$1; shift; grep -qs "^$name=.\{0,1\}/" "$@"; }
    state=$(systemctl show --value -p ActiveState "$unit") || exit
    config=none
    [ ! -e $conf ] || config=other
    ! grep -qsx '# Written by Ansible.' $conf || config=role
    cat <<END
    config: $config
    installed: $(is [ "$(systemctl show --value -p LoadState "$unit")" = loaded ])
    has_program: $(is [ -n "$(command -v elastic-etcd)" ])
    has_frequent: $(is grep -qx ELASTIC_ETCD_SNAPSHOT_EVERY=.auto. $conf)
    has_defaults: $(is grep -qxF {{ elastic_etcd_defaults_note | quote }} $conf)
    runs: $(is [ "$state" != inactive -a "$state" != failed ])
    any_etcd_runs: $(is grep -qx etcd /proc/[0-9]*/comm)
    has_run: $(is [ "$state" = active -o $config = other -o -e {{ elastic_etcd_mark }} ])
    may_found: $(is [ -e {{ elastic_etcd_founding_piece }} ])
    has_piece: $(is [ -e {{ elastic_etcd_piece }} ])
    size: "$(value ELASTIC_ETCD_CLUSTER_SIZE $conf)"
    members: "$(value ELASTIC_ETCD_INITIAL_CLUSTER {{ elastic_etcd_piece }})"
    has_data: $(is [ -n "$(ls -d /var/lib/etcd/member /var/lib/etcd/*/member 2>/dev/null)" ])
    secret_file: "$(value ELASTIC_ETCD_SECRET_FILE $conf)"
    secret_issues: $(is sets ELASTIC_ETCD_SECRET_FILE $conf $conf.d/*.conf)
    secret_signs: $(is sets ELASTIC_ETCD_SIGNING_SECRET_FILE {{ elastic_etcd_backup_piece }} $([ $config != role ] || echo $conf))
    secret_hashes: [$(secrets | while read -r one; do printf %s "$one" | sha256sum | sed 's/ .*/",/; s/^/"/'; done | tr -d '\n')]
    END
  register: elastic_etcd_survey
  changed_when: false
  check_mode: false

- name: Record the state of the host
  ansible.builtin.set_fact:
    elastic_etcd_before: "{{ elastic_etcd_survey.stdout | from_yaml }}"
    elastic_etcd_founds: false
    elastic_etcd_blank: false
    elastic_etcd_steps: []

- name: Use the inventory
  when: elastic_etcd_by_inventory
  block:
    - name: Refuse an inventory that does not say who the members are
      ansible.builtin.assert:
        that:
          - inventory_hostname in elastic_etcd_members
          - elastic_etcd_group != 'all' or ansible_limit is defined or elastic_etcd_members | difference(ansible_play_hosts_all) == []
        fail_msg: >-
          The group "{{ elastic_etcd_group }}" does not match the hosts of this play.
          Set elastic_etcd_group to the group that has all members of the cluster, and no other host.
        quiet: true

    - name: Refuse a host whose etcd runs in another unit
      ansible.builtin.fail:
        msg: An etcd runs on this host, but not in {{ elastic_etcd_unit }}. Set elastic_etcd_unit to its unit.
      when: elastic_etcd_before.config == 'none' and elastic_etcd_before.any_etcd_runs and not elastic_etcd_before.runs

    # This sets a fact, because a role's defaults are not visible in the hostvars of other hosts.
    - name: Publish this host's peer URLs to the other hosts
      ansible.builtin.set_fact:
        elastic_etcd_entries: "{{ [elastic_etcd_name] | product(elastic_etcd_urls.split(',')) | map('join', '=') | list }}"
      vars:
        elastic_etcd_name: "{{ elastic_etcd_configured.ELASTIC_ETCD_NAME | default(elastic_etcd_configured.ETCD_NAME) }}"
        elastic_etcd_urls: >-
          {{ elastic_etcd_configured.ELASTIC_ETCD_INITIAL_ADVERTISE_PEER_URLS | default(elastic_etcd_configured.ETCD_INITIAL_ADVERTISE_PEER_URLS) }}
      when: not elastic_etcd_adopts or elastic_etcd_address is defined

- name: Revoke a permission to bootstrap that an interrupted play has left behind
  ansible.builtin.file:
    path: "{{ elastic_etcd_founding_piece }}"
    state: absent
  when: elastic_etcd_before.may_found
