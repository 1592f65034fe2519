---
# Values that are derived from the settings and from survey.yml. Do not set them yourself.

elastic_etcd_sources:
  - ELASTIC_ETCD_DISCOVERY
  - ELASTIC_ETCD_DISCOVERY_COMMAND
  - ELASTIC_ETCD_DISCOVERY_SRV
  - ELASTIC_ETCD_DISCOVERY_TOKEN
  - ELASTIC_ETCD_ENDPOINTS
  - ELASTIC_ETCD_INITIAL_CLUSTER
elastic_etcd_by_inventory: >-
  {{ not elastic_etcd_discovery and elastic_etcd_settings | dict2items | selectattr('key', 'in', elastic_etcd_sources) | selectattr('value') | list == [] }}

# All hosts of the group, including those that --limit or serial excludes, and unreachable ones.
elastic_etcd_members: "{{ groups[elastic_etcd_group] | default([]) }}"

# etcd already has its own settings, which the role leaves as they are.
elastic_etcd_adopts: >-
  {{ elastic_etcd_by_inventory and (elastic_etcd_before.config == 'other' or elastic_etcd_before.config == 'none' and elastic_etcd_before.runs) }}
# etcd is installed but stopped. Only its data can show whether it has its own settings.
elastic_etcd_stopped: >-
  {{ elastic_etcd_by_inventory and elastic_etcd_before.config == 'none' and elastic_etcd_before.installed and not elastic_etcd_before.runs }}
# etcd has never run on this host.
elastic_etcd_unused: "{{ not (elastic_etcd_before.has_run or elastic_etcd_before.has_data or elastic_etcd_before.runs) }}"
# Check mode installs nothing, so it cannot try the tasks that need the programs or the configuration.
# A stopped etcd with data is left to stopped.yml, which refuses it.
elastic_etcd_prepared: "{{ elastic_etcd_before.config != 'none' and elastic_etcd_before.installed and elastic_etcd_before.has_program }}"
elastic_etcd_previews: "{{ ansible_check_mode and not elastic_etcd_prepared and not (elastic_etcd_stopped and elastic_etcd_before.has_data) }}"

# A new host gets the defaults of "elastic-etcd setup", and a comment in its configuration records
# that. Other hosts do not get them, because a change of their configuration would restart etcd.
# Pre-vote only matters for etcd 3.4, but the configuration is written before etcd is installed.
elastic_etcd_defaults:
  ELASTIC_ETCD_PRIORITY: "yes"
  ELASTIC_ETCD_PRE_VOTE: "yes"
elastic_etcd_defaults_note: "# This host has the defaults of elastic-etcd setup."
elastic_etcd_has_defaults: "{{ elastic_etcd_before.has_defaults or (elastic_etcd_before.config == 'none' and elastic_etcd_unused) }}"
# A host may have the other defaults without this one, so it is kept only where it has been written.
elastic_etcd_has_frequent: >-
  {{ elastic_etcd_before.has_frequent or (elastic_etcd_before.config == 'none' and elastic_etcd_unused and elastic_etcd_daily_snapshot | bool) }}

elastic_etcd_url_scheme: "{{ elastic_etcd_scheme or ('https' if elastic_etcd_secret else 'http') }}"
elastic_etcd_url: "{{ elastic_etcd_url_scheme }}://{{ '[' ~ elastic_etcd_address ~ ']' if ':' in elastic_etcd_address else elastic_etcd_address }}"
elastic_etcd_derived:
  ELASTIC_ETCD_DISCOVERY: "{{ elastic_etcd_discovery }}"
  ELASTIC_ETCD_UNIT: "{{ elastic_etcd_unit }}"
  ETCD_NAME: "{{ inventory_hostname if inventory_hostname is match('[0-9.]+$') else inventory_hostname_short }}"
  ETCD_INITIAL_ADVERTISE_PEER_URLS: "{{ elastic_etcd_url }}:2380"
  ETCD_LISTEN_PEER_URLS: "{{ elastic_etcd_url }}:2380"
  ETCD_ADVERTISE_CLIENT_URLS: "{{ elastic_etcd_url }}:2379"
  ETCD_LISTEN_CLIENT_URLS: "{{ elastic_etcd_url }}:2379,{{ elastic_etcd_url_scheme }}://127.0.0.1:2379"
elastic_etcd_secured:
  ELASTIC_ETCD_SECRET_FILE: "{{ elastic_etcd_secret_file }}"
  ELASTIC_ETCD_ADDRESS: "{{ elastic_etcd_address }}"
  ETCD_AUTO_COMPACTION_RETENTION: 1h
elastic_etcd_configured: >-
  {{ elastic_etcd_derived | ansible.builtin.combine(elastic_etcd_defaults if elastic_etcd_has_defaults else {},
     elastic_etcd_secured if elastic_etcd_has_secret else {},
     {'ELASTIC_ETCD_SNAPSHOT_EVERY': 'auto'} if elastic_etcd_has_frequent or 'ELASTIC_ETCD_SNAPSHOT_EVERY' in elastic_etcd_settings else {},
     elastic_etcd_settings) }}

# Conditions and messages use these variables instead of the secret, so that they cannot reveal it.
elastic_etcd_has_secret: "{{ elastic_etcd_secret | length > 0 }}"
elastic_etcd_signs: "{{ elastic_etcd_signing_secret | length > 0 }}"
elastic_etcd_given_secret: "{{ elastic_etcd_secret or elastic_etcd_signing_secret }}"
elastic_etcd_secret_pattern: elastic-etcd-[0-9]-[a-z2-7]*
elastic_etcd_secret_hashes: "{{ elastic_etcd_given_secret | lower | regex_findall(elastic_etcd_secret_pattern) | map('hash', 'sha256') | list }}"
elastic_etcd_secret_file: /etc/elastic-etcd/secret

elastic_etcd_backup:
  ELASTIC_ETCD_SIGNING_SECRET_FILE: "{{ elastic_etcd_secret_file if elastic_etcd_signs else '' }}"
  ELASTIC_ETCD_SNAPSHOT_RECIPIENT: "{{ [elastic_etcd_snapshot_recipient] | flatten | map('trim') | join(',') }}"
  # YAML reads an unquoted no or off as false.
  ELASTIC_ETCD_SNAPSHOT_BUCKET: "{{ 'no' if elastic_etcd_snapshot_bucket is false else elastic_etcd_snapshot_bucket }}"
  ELASTIC_ETCD_SNAPSHOT_EVERY: "{{ 'off' if elastic_etcd_snapshot_every is false else elastic_etcd_snapshot_every }}"
  ELASTIC_ETCD_SNAPSHOT_BUDGET: "{{ elastic_etcd_snapshot_budget }}"
  HTTP_PROXY: "{{ elastic_etcd_bucket_proxy }}"
  HTTPS_PROXY: "{{ elastic_etcd_bucket_proxy }}"
  AWS_CA_BUNDLE: "{{ elastic_etcd_bucket_ca_file if elastic_etcd_bucket_ca else '' }}"
elastic_etcd_backup_piece: /etc/elastic-etcd/elastic-etcd.conf.d/20-ansible-backup.conf
elastic_etcd_bucket_ca_file: /etc/elastic-etcd/bucket-ca.pem
elastic_etcd_bucket_key_count: "{{ [elastic_etcd_bucket_access_key, elastic_etcd_bucket_secret_key] | select | list | length }}"

elastic_etcd_piece: /etc/elastic-etcd/elastic-etcd.conf.d/10-ansible.conf
# This file is below /run, so that a reboot revokes the permission to bootstrap.
elastic_etcd_founding_piece: /run/elastic-etcd/elastic-etcd.conf.d/90-ansible-founding.conf
elastic_etcd_mark: /etc/elastic-etcd/has-run

elastic_etcd_dir: /usr/lib/elastic-etcd/etcd
elastic_etcd_minor: "{{ elastic_etcd_etcd_version.split('.')[:2] | join('.') }}"
elastic_etcd_held: "{{ elastic_etcd_query.stdout | default('') | regex_findall('(?m)^installed (.+)$') | sort }}"

# Values that are derived from route.yml. Here, a version is the number after "3.".
elastic_etcd_listed: "{{ (elastic_etcd_status.stdout | default('{}', true) | from_json).members | default([]) }}"
elastic_etcd_running: "{{ elastic_etcd_listed | map(attribute='version') | select | map('split', '.') | map(attribute=1) | map('int') | list }}"
elastic_etcd_wanted: "{{ elastic_etcd_minor.split('.')[1] }}"
elastic_etcd_oldest: "{{ (elastic_etcd_running + [elastic_etcd_wanted | int]) | min }}"
# The minor versions to which at least one host of the play still has to upgrade.
elastic_etcd_turns: >-
  {{ ansible_play_batch | map('extract', hostvars, 'elastic_etcd_steps') | flatten | unique
     | map('split', '.') | map('map', 'int') | map('list') | sort | map('join', '.') | list }}
