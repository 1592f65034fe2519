// Package setup implements the setup command, which turns a host with etcd installed into a member of a cluster that is
// secured by a shared secret.
//
// A run has three phases. It first works out every change and validates the result, without touching the host. It then
// installs the secret and the configuration (through package confwrite), and starts the systemd units. Finally, Watch
// reports the progress of etcd's start. Whether etcd bootstraps or joins a cluster is not decided here: package joiner
// decides that at each start of the unit.
//
// These terms recur:
//   - The secret is a file from which each host derives the cluster's CA. It has two entries while a rotation replaces
//     one by the other, and the old one is then "dropped". In an adopted cluster that keeps its own TLS settings, the
//     secret only signs what elastic-etcd stores.
//   - A draft is the configuration that the host would have with the planned file and secret. Its settings have
//     placeholders as long as the host's address or a DNS record is missing.
//   - The cluster's settings are those that "config set" stores in etcd for all hosts. A new host fetches them when it
//     joins. It may also inherit settings that the members have in their own files.
//   - A token is a discovery URL, of a service or in a bucket, through which new hosts find each other. A group is an
//     auto-scaling group, whose hosts all run the same command line.
//   - The bootstrap permit is a file that stores --new until the host has a cluster. Data is "unformed" if its initial
//     member has never seen a leader, so that no client can have written to it.
//   - Our etcd packages (elastic-etcd-etcd-MINOR) install several minor versions of etcd side by side. A record on the
//     host says whether the unit runs one of them instead of its own binary, and each start then chooses the version.
//   - A hook is "elastic-etcd apply" in a command that the operator has added to etcd's unit, such as an ExecStartPre=,
//     or in a oneshot unit that precedes it. It starts the timers itself, until setup takes them over.
//   - A job (statedir.Job) records a run that has begun to change the host, so that the next one can finish it.
package setup
