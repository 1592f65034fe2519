// Package generator integrates elastic-etcd with systemd. It has three parts:
//
// Generate is the systemd.generator(7), which runs at each boot and each reload. It reads the host's
// configuration (ReadConfig, ReadCmdline) and writes the drop-in that makes etcd's unit run elastic-etcd
// before every start. The exported API calls this drop-in the "wiring". In that run, elastic-etcd makes its "decision":
// whether etcd bootstraps a cluster, joins one, resumes with its data, or must not start.
//
// Manager talks to systemd over D-Bus to query, start, stop and reload units.
//
// Unit describes how systemd would start etcd: its command line, its environment and its sandbox. Its
// methods find settings that would override those of elastic-etcd.
//
// The drop-in with etcd's settings for one start is rendered by package unitfile, from the decision of
// package joiner. This package only provides its path and writes it atomically.
package generator
