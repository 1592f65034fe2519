// Package systemd embeds the units of elastic-etcd's package, so that the binary can install them on a host without it.
package systemd

import "embed"

// UnitDir is the directory of the units in Units.
const UnitDir = "usr/lib/systemd/system"

// Units has the files that the package installs in /usr/lib/systemd/system.
//
//go:embed usr/lib/systemd/system
var Units embed.FS
