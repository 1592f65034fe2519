package patroni

import (
	"encoding/json"
	"path"
	"slices"
	"strings"
)

// Evidence returns what to read to find out whether a prefix lies inside the directory of a cluster: single keys, and
// the prefix of the nodes' keys. The caller passes their values to Data.Observe, and can then ask Owns.
func Evidence(prefix string) (keys []string, members string) {
	dir, _ := path.Split(prefix)
	if strings.HasSuffix(dir, "/members/") || strings.HasSuffix(dir, "/optime/") {
		dir, _ = path.Split(strings.TrimSuffix(dir, "/"))
	}
	return []string{dir + "config", dir + "initialize", dir + "status"}, dir + "members/"
}

// Owns reports whether a key belongs to a Patroni cluster.
func (d *Data) Owns(key string) bool {
	dir, _, ok := splitKey(key)
	return ok && d.in(dir).isPatroni()
}

// IsConfig reports whether a key of Patroni is the dynamic configuration.
func IsConfig(key string) bool {
	_, name, _ := splitKey(key)
	return name == "config"
}

// RevertedConfig returns the value that takes the dynamic configuration at a key back to an old one while the nodes run, and
// a note for the operator, which has no values because they may be passwords.
//
// Two settings are state, and stay as they are in d. An old "pause" would turn failover off unnoticed, or turn it on in the middle
// of maintenance. For "standby_cluster", see compareConfigs.
func (d *Data) RevertedConfig(key string, old []byte) (value []byte, note string) {
	s := d.in(strings.TrimSuffix(key, "/config"))
	current := s.keys["config"]
	wanted, now := object(old), object(current)
	isLost := len(now) == 0
	if isLost && s.hasPausedNode() {
		now["pause"] = json.RawMessage("true")
	}

	var notes []string
	value = old
	keep := func(name string) {
		wanted[name] = now[name]
		if now[name] == nil {
			delete(wanted, name)
		}
		value, _ = json.Marshal(wanted) // cannot fail: all values were parsed
		notes = append(notes, name+" stays as it is now")
	}

	if isSet(wanted["pause"]) != isSet(now["pause"]) {
		keep("pause")
	}

	switch {
	case isLost && isStandby(old):
		notes = append(notes, "WARNING: this makes it a standby cluster, which loses rows if you have promoted it since")
	case isStandby(old) != isStandby(current):
		keep("standby_cluster")
	}

	changed := changedSettings(value, current)
	if len(changed) == 0 && !isLost {
		return current, ""
	}

	return value, strings.Join(slices.Insert(notes, 0, "Patroni's settings "+strings.Join(changed, ", ")), "; ")
}

func (s *stored) hasPausedNode() bool {
	for name := range s.registered {
		if node, _ := parseNode(name, s.keys["members/"+name]); node.Paused {
			return true
		}
	}
	return false
}
