package datadir

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/raftlog"
	"github.com/sttts/elastic-etcd/joiner"
)

// These limits protect against a forged data directory.
const (
	maxMembers = 256
	maxRemoved = 1 << 10 // removed members that are reported in joiner.Disk.Gone
	maxURLs    = 64      // of a member
	maxText    = 1024    // bytes of a URL or a name
	maxJSON    = 64 << 10
)

// member is a member in etcd's data.
type member struct {
	joiner.Member
	promoted bool // this change promotes a learner to a voter
}

// parseMember reads the JSON of a member, from the database or from a change.
func parseMember(b []byte) (member, bool) {
	var raw struct {
		ID         uint64   `json:"id"`
		PeerURLs   []string `json:"peerURLs"`
		Name       string   `json:"name"`
		ClientURLs []string `json:"clientURLs"`
		IsLearner  bool     `json:"isLearner"`
		IsPromote  bool     `json:"isPromote"`
	}
	if len(b) > maxJSON || json.Unmarshal(b, &raw) != nil {
		return member{}, false
	}

	m := member{joiner.Member{ID: joiner.ID(raw.ID), PeerURLs: raw.PeerURLs, Learner: raw.IsLearner}, raw.IsPromote}
	m.setAttributes(raw.Name, raw.ClientURLs)
	hasURLsIfNeeded := raw.IsPromote || len(raw.PeerURLs) > 0
	return m, raw.ID != 0 && hasURLsIfNeeded && isPrintable(raw.PeerURLs...) && len(raw.PeerURLs) <= maxURLs
}

// setAttributes sets the published name and client URLs if they are printable.
func (m *member) setAttributes(name string, clientURLs []string) {
	if isPrintable(name) {
		m.Name = name
	}
	if isPrintable(clientURLs...) && len(clientURLs) <= maxURLs {
		m.ClientURLs = clientURLs
	}
}

func isPrintable(texts ...string) bool {
	return !slices.ContainsFunc(texts, func(s string) bool {
		return len(s) > maxText || strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsGraphic(r) || r == unicode.ReplacementChar })
	})
}

// membership is the member list. It applies changes by the same rules as etcd
// (server/etcdserver/api/membership/cluster.go).
type membership struct {
	members        map[joiner.ID]member
	removed        map[joiner.ID]bool
	removalPending map[joiner.ID]bool // their removal is logged, but not known to be committed
}

// newMembership builds a member list. An ID that is both a member and removed is treated as a member, as
// etcd does. A removal deletes the member in the same transaction, so such a member must have been added
// again afterwards: by a restore, or by an etcd 3.5 that replayed a log of 3.4.
func newMembership(members []joiner.Member, removed []joiner.ID) membership {
	r := membership{map[joiner.ID]member{}, map[joiner.ID]bool{}, map[joiner.ID]bool{}}
	for _, id := range removed {
		r.removed[id] = true
	}
	for _, m := range members {
		r.members[m.ID] = member{Member: m}
		delete(r.removed, m.ID)
	}
	return r
}

// storeMembership reads the members of a v2 store.
func storeMembership(s raftlog.Store) membership {
	r := newMembership(nil, nil)
	for _, id := range s.Removed {
		r.removed[joiner.ID(id)] = true
	}

	for _, stored := range s.Members {
		var raft struct {
			PeerURLs  []string `json:"peerURLs"`
			IsLearner bool     `json:"isLearner"`
		}
		err := json.Unmarshal([]byte(stored.RaftAttributes), &raft)
		hasValidURLs := len(raft.PeerURLs) > 0 && len(raft.PeerURLs) <= maxURLs && isPrintable(raft.PeerURLs...)
		if err != nil || stored.ID == 0 || !hasValidURLs {
			continue
		}
		m := member{ID: joiner.ID(stored.ID), PeerURLs: raft.PeerURLs, Learner: raft.IsLearner}
		if !r.removed[m.ID] {
			r.members[m.ID] = m
			r.applyAttributes(raftlog.Change{Member: stored.ID, JSON: []byte(stored.Attributes)})
		}
	}

	return r
}

// apply makes a committed change. It ignores changes that etcd rejects.
func (ms membership) apply(c raftlog.Change) {
	id := joiner.ID(c.Member)
	switch c.Kind {
	case raftlog.AddMember, raftlog.AddLearner:
		if m, ok := parseMember(c.JSON); ok && m.ID == id {
			ms.add(m)
		}
	case raftlog.RemoveMember:
		delete(ms.members, id)
		ms.removed[id] = true
	case raftlog.UpdateMember:
		new, ok := parseMember(c.JSON)
		old, known := ms.members[id]
		if ok && known && new.ID == id && !ms.hasPeerURLConflict(new.PeerURLs, id) {
			old.PeerURLs = new.PeerURLs
			ms.members[id] = old
		}
	case raftlog.SetAttributes:
		ms.applyAttributes(c)
	}
}

func (ms membership) add(m member) {
	old, known := ms.members[m.ID]
	switch {
	case m.promoted:
		if known {
			old.Learner = false
			ms.members[m.ID] = old
		}
	case !known && !ms.removed[m.ID] && !ms.hasPeerURLConflict(m.PeerURLs, m.ID):
		ms.members[m.ID] = m
	}
}

func (ms membership) has(id joiner.ID) bool {
	_, known := ms.members[id]
	return known
}

func (ms membership) hasLearner() bool {
	for _, m := range ms.members {
		if m.Learner {
			return true
		}
	}
	return false
}

// hasPeerURLConflict reports whether another member has one of these peer URLs.
func (ms membership) hasPeerURLConflict(urls []string, id joiner.ID) bool {
	for other, m := range ms.members {
		if other != id && slices.ContainsFunc(m.PeerURLs, func(u string) bool { return slices.Contains(urls, u) }) {
			return true
		}
	}
	return false
}

func (ms membership) applyAttributes(c raftlog.Change) {
	m, known := ms.members[joiner.ID(c.Member)]
	attributes := struct {
		Name       string   `json:"name"`
		ClientURLs []string `json:"clientURLs"`
	}{c.Name, c.ClientURLs}
	if !known {
		return
	}

	if c.JSON != nil && json.Unmarshal(c.JSON, &attributes) != nil {
		return
	}

	m.setAttributes(attributes.Name, attributes.ClientURLs)
	ms.members[m.ID] = m
}

// dropPendingRemovals removes the members whose removal is logged but not known to be committed. Listing
// too few members is the safe error.
func (ms membership) dropPendingRemovals(pending []raftlog.Change) {
	for _, c := range pending {
		if c.Kind == raftlog.RemoveMember {
			delete(ms.members, joiner.ID(c.Member))
			ms.removalPending[joiner.ID(c.Member)] = true
		}
	}
}

// describe fills in the fields of d that describe the member list and the removal of d's own member.
func (ms membership) describe(d *joiner.Disk) {
	d.Members = ms.list()
	d.Removed = ms.removed[d.MemberID]
	d.RemovalLogged = ms.removalPending[d.MemberID]
	if gone := slices.Sorted(maps.Keys(ms.removed)); len(gone) > 0 {
		d.Gone = gone[:min(len(gone), maxRemoved)]
	}
}

// list returns the members sorted by ID. It returns nil for none or too many.
func (ms membership) list() []joiner.Member {
	if len(ms.members) == 0 || len(ms.members) > maxMembers {
		return nil
	}
	var list []joiner.Member
	for _, m := range slices.SortedFunc(maps.Values(ms.members), func(a, b member) int { return cmp.Compare(a.ID, b.ID) }) {
		list = append(list, m.Member)
	}
	return list
}
