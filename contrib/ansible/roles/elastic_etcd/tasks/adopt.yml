---
- name: Adopt a running etcd
  when: elastic_etcd_before.config == 'none'
  environment: >-
    {{ elastic_etcd_settings | dict2items | selectattr('key', 'match', 'ELASTIC_ETCD_') | rejectattr('key', 'search', 'PASSWORD$') | items2dict }}
  block:
    - name: Query the running cluster
      ansible.builtin.command: elastic-etcd adopt -o json --unit={{ elastic_etcd_unit | quote }}
      register: elastic_etcd_proposal
      changed_when: false

    # Debian's package starts a single-member cluster on every host, and all of them have the same
    # ID.
    - name: Refuse hosts that are not in one cluster
      ansible.builtin.assert:
        that:
          - elastic_etcd_clusters | unique | length == 1
          - elastic_etcd_members | length == 1 or
            (elastic_etcd_proposal.stdout | from_json).text is not search('ENDPOINTS=https?://(localhost|127.0.0.1):[0-9]+[^0-9,]')
        fail_msg: >-
          The hosts of the group "{{ elastic_etcd_group }}" do not run one cluster. Where etcd runs only because its package has started it,
          stop it and move its data away.
        quiet: true
      vars:
        elastic_etcd_clusters: >-
          {{ elastic_etcd_members | map('extract', hostvars) | selectattr('elastic_etcd_proposal.rc', 'defined')
             | selectattr('elastic_etcd_proposal.rc', 'eq', 0) | map(attribute='elastic_etcd_proposal.stdout')
             | map('from_json') | map(attribute='cluster_id') | list }}

    - name: Write the configuration
      ansible.builtin.command: elastic-etcd adopt --yes -o json --unit={{ elastic_etcd_unit | quote }}
      register: elastic_etcd_adopted
      changed_when: true

    - name: Show the warnings
      ansible.builtin.debug:
        msg: "{{ (elastic_etcd_adopted.stdout | from_json).warnings }}"
      when: (elastic_etcd_adopted.stdout | from_json).warnings is truthy

- name: Create the directory for the settings of the role
  ansible.builtin.file:
    path: "{{ elastic_etcd_piece | dirname }}"
    state: directory
    owner: root
    group: root
    mode: "0755"

# The cluster size grows with the inventory. It never shrinks, because the inventory may not list
# all members.
- name: Add the settings of the role
  ansible.builtin.template:
    src: elastic-etcd.conf.j2
    dest: "{{ elastic_etcd_piece }}"
    owner: root
    group: root
    mode: "0600"
  vars:
    elastic_etcd_size: "{{ (elastic_etcd_adopted.stdout | from_json).size if elastic_etcd_adopted.stdout is defined else elastic_etcd_before.size }}"
    elastic_etcd_grown:
      ELASTIC_ETCD_CLUSTER_SIZE: "{{ elastic_etcd_members | length if 0 < elastic_etcd_size | int < elastic_etcd_members | length else '' }}"
    elastic_etcd_lines: "{{ elastic_etcd_grown | ansible.builtin.combine(elastic_etcd_settings) }}"
  notify: "{{ ['Restart etcd'] if elastic_etcd_settings | select('match', 'ETCD_') | list else [] }}"

- name: Set up encryption and the bucket
  ansible.builtin.import_tasks: backup.yml

- name: Turn on the maintenance and the snapshots
  ansible.builtin.command: elastic-etcd adopt --all --yes -o json
  register: elastic_etcd_completed
  changed_when: elastic_etcd_completed.rc == 0 and (elastic_etcd_completed.stdout | from_json).state == 'written'
  when: elastic_etcd_signs and elastic_etcd_before.runs
