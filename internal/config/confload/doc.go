// Package confload computes the settings of a command from its flags, the configuration files, etcd's systemd unit and
// the cluster secret. Layers.Merge gives each option the value that takes precedence. Resolve then supplies the values
// that the operator has left out, and has package settings validate the result. NextStart does both for the next start
// of etcd.
//
// Resolve works in four stages, each of which returns a value:
//
//	read    collect facts about this host: its addresses, its data, the secret
//	derive  choose the member's address, name and URLs
//	check   query the other members, if a migration from HTTP or from another CA depends on them
//	build   assemble the settings
//
// The package uses these terms:
//
//   - A start is a run of "elastic-etcd apply", or of elastic-etcd in a boot script, right before etcd starts. Its
//     decision is whether the host bootstraps a cluster, joins one, resumes from its data, waits or is refused.
//   - A hook is "elastic-etcd apply" in a command that the operator has added to etcd's unit, such as ExecStartPre=,
//     directly or through a script or a oneshot unit. Its flags are a layer of the host's configuration. On other
//     hosts, our systemd generator adds apply to the unit, and the configuration is in /etc/elastic-etcd.
//   - An explicit setting of etcd is one that the operator has written. A derived one comes from elastic-etcd, such as
//     the URLs that follow from the host's address. It is used only if there is no explicit one.
//   - The cluster's settings are those that "config set" stores once for all hosts. Each host has a copy on its disk.
//     Inherited settings are those that a new host has taken over from the other members. The host's own settings
//     override the cluster's, which override the inherited ones.
//   - The secret is shared by all hosts. Each host derives the same CA from it, and signs its own certificates. A
//     secret that a rotation has replaced is dropped, and is ignored even if it is still in the secret file.
//   - A draft is a configuration that setup or adopt checks before it has written the files.
//   - The etcd packages are our own builds of etcd, one for each minor version, which are installed side by side below
//     etcdbin.Dir. If a unit has the file /var/lib/elastic-etcd/UNIT.etcd (etcdbin.Record), each start chooses which
//     etcd suits the data and the cluster, and may run a package in place of the unit's own program.
package confload
