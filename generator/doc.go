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
//
// The command that makes the decision is "elastic-etcd apply". Instead of a configuration, a host may have a "hook":
// apply in a command that the operator has added to etcd's unit, such as ExecStartPre=, directly or through a script or
// a oneshot unit. The generator adds no second apply to such a unit. It still writes the drop-ins for the timers of
// elastic-etcd, from the settings that the hook has saved at its last start (package hookstate).
//
// A script may ignore a failure of apply. A unit with such a hook therefore gets a "backstop": a last ExecStartPre=,
// which keeps etcd from starting without data unless apply has allowed that.
//
// The "prelude" of a unit is the list of commands that run before etcd. In unexported functions, "texts" are the
// contents of a unit's file and drop-ins, in the order in which systemd reads them. A generator runs while systemd
// answers no requests, so it has to parse these files itself.
package generator
