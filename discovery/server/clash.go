package server

import "errors"

// ErrClash means that a registration conflicts with an initial member that has the same name or one
// of the same peer URLs. etcd rejects a member list with duplicates, and the slots of initial
// members are never freed. Without this check, two such hosts that register simultaneously would
// make the token unusable.
var ErrClash = errors.New("an initial member already has this name or peer URL")

// conflicts reports whether value would take the slot of an initial member, and has the name or a
// peer URL of another initial member.
func (d Directory) conflicts(value string) bool {
	if len(d.Entries) >= d.Size {
		return false // later registrations are only used to find the cluster
	}
	for _, e := range d.Entries {
		if shareNameOrURL(pairs(e.Value), pairs(value)) {
			return true
		}
	}
	return false
}

func shareNameOrURL(a, b []pair) bool {
	for _, x := range a {
		for _, y := range b {
			if x.name == y.name || sameURL(x.url, y.url) {
				return true
			}
		}
	}
	return false
}
