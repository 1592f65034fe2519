package etcdunit

import (
	"strings"

	"github.com/sttts/elastic-etcd/generator"
)

// IsGenerated reports whether a generator writes the unit at each boot, as podman does for a quadlet.
func IsGenerated(u generator.Unit) bool { return strings.HasPrefix(u.File, "/run/systemd/generator") }
