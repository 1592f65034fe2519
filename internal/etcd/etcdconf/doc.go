// Package etcdconf determines the settings that etcd will receive on this host. It finds out what etcd reads when
// it starts, where each value is defined, and as which user etcd runs. It also works out how to pass a decision to
// etcd, which here means the settings that package joiner has chosen for the next start. Package launch analyzes
// wrapper scripts for it, and package startcheck validates the result.
//
// etcd reads each setting from a flag or, if there is no such flag, from an environment variable. With
// --config-file it reads all settings from that file, and ignores flags and variables.
//
// elastic-etcd never edits the operator's files. Its command apply runs before each start of etcd, and writes the
// decision to files of its own, whose content Deliver returns:
//
//   - an environment file or a drop-in with the variables;
//   - if etcd has a configuration file, a copy of it with the decision merged in;
//   - if flags would override the decision, or another binary is to run, a drop-in that replaces ExecStart=.
//
// These files outlast the start, so systemd reports them as part of the unit. Code that needs the operator's own
// settings has to leave them out.
//
// A wrapper is whatever stands between ExecStart= and etcd, such as a script, sudo or a container engine. A derived
// setting is one that elastic-etcd computes, for example from the host's address, and that applies only if the operator
// has chosen no value. The secret is what the hosts of a cluster share to derive a CA from it, which issues etcd's
// certificates.
package etcdconf
