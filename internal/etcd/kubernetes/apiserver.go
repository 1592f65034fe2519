package kubernetes

import (
	"bytes"
	"path"
	"slices"
	"strings"
)

const (
	// CompactionKey is written by kube-apiserver every five minutes. Its next compaction reaches up to that write.
	CompactionKey = "compact_rev_key"
	// ServerLeases has a key for each running kube-apiserver with the default --etcd-prefix.
	ServerLeases = "/registry/masterleases/"
)

// Coordinates reports whether the servers of Kubernetes use a key to coordinate with each other: a Lease object, or
// CompactionKey. A Lease object is not attached to a lease of etcd, so it looks like ordinary data, but restoring an
// old one would depose a running controller.
func Coordinates(key string, value []byte) bool {
	_, resource, _ := strings.Cut(strings.TrimPrefix(key, "/"), "/")
	isLease := strings.HasPrefix(resource, "leases/") || path.Base(path.Dir(path.Dir(key))) == "leases"
	if !isLease {
		return key == CompactionKey
	}

	o, _ := Read(key, value) // with --storage-media-type=application/json, the value has no prefix
	return bytes.HasPrefix(value, []byte("k8s")) || o.is("coordination.k8s.io", "Lease")
}

// Load is what a member's metrics say about its clients.
type Load struct{ Watchers, OpenFiles int }

// minWatchers is far below the number of built-in types, each of which kube-apiserver watches.
const minWatchers = 20

// UsesOnly reports whether kube-apiserver seems to know no member but one. Its watchers alone do not show that, because
// restarts can drive them to one member. But it also keeps a connection for each type to every member that it knows.
func UsesOnly(own Load, others []Load) bool {
	isUsed := func(other Load) bool {
		return other.Watchers >= own.Watchers/4 || own.OpenFiles-other.OpenFiles < minWatchers
	}
	return own.Watchers >= minWatchers && len(others) > 0 && !slices.ContainsFunc(others, isUsed)
}
