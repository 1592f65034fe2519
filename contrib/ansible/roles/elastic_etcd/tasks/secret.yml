---
# A member that restarts with a different secret, or with a secret for the first time, can no longer
# talk to its cluster. A secret that only signs is not used by etcd, so a member can get one at any time.
- name: Refuse a secret that a member does not have yet
  ansible.builtin.fail:
    msg: >-
      etcd has run on this host, and {{ elastic_etcd_secret_file }} does not have the secret of
      {{ 'elastic_etcd_signing_secret' if elastic_etcd_signs else 'elastic_etcd_secret' }}.
      {% if elastic_etcd_before.secret_hashes %}
      That variable has a typo, or its secret is from another cluster. For a rotation, give both secrets, each on a line.
      {% else %}
      First move the cluster onto the secret, as docs/reference/tls-and-auth.md says.
      To keep its URLs and certificates, set elastic_etcd_signing_secret instead.
      Where etcd has run only because its package has started it, stop it and move its data away.
      {% endif %}
  when:
    - elastic_etcd_before.has_run or elastic_etcd_before.has_data
    - elastic_etcd_before.secret_hashes | intersect(elastic_etcd_secret_hashes) == []
    - elastic_etcd_has_secret or elastic_etcd_before.secret_hashes != []

- name: Refuse to issue certificates from a secret that only signs
  ansible.builtin.fail:
    msg: >-
      The secret of this host only signs, but elastic_etcd_secret would switch etcd to certificates that its members and clients do not trust.
      Set elastic_etcd_signing_secret instead, or first move the cluster onto the secret, as docs/reference/tls-and-auth.md says.
  when:
    - elastic_etcd_has_secret and 'ELASTIC_ETCD_SECRET_FILE' not in elastic_etcd_settings
    - elastic_etcd_before.has_run or elastic_etcd_before.has_data
    - elastic_etcd_before.secret_signs and not elastic_etcd_before.secret_issues

- name: Create the directory of the secret
  ansible.builtin.file:
    path: "{{ elastic_etcd_secret_file | dirname }}"
    state: directory
    owner: root
    group: root
    mode: "0755"

# etcd reads the CAs that it trusts only when it starts.
- name: Install the secret
  ansible.builtin.copy:
    content: "{{ elastic_etcd_given_secret | trim }}\n"
    dest: "{{ elastic_etcd_secret_file }}"
    owner: root
    group: root
    mode: "0600"
  no_log: true
  diff: false
  notify: "{{ ['Restart etcd'] if elastic_etcd_has_secret and elastic_etcd_before.secret_hashes != elastic_etcd_secret_hashes else [] }}"
