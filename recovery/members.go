package recovery

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// lists are the lists of members that may be in force: the one that is known to be
// committed, and the one that the whole log leads to.
func (s Survivor) lists() [][]Member {
	if s.Next == nil {
		return [][]Member{s.Members}
	}
	return [][]Member{s.Members, s.Next}
}

// last is the list that the whole log leads to.
func (s Survivor) last() []Member { return s.lists()[len(s.lists())-1] }

// all are the members in all lists of a survivor, those of the last one first.
func (s Survivor) all() []Member {
	return union(s.last(), s.Members, s.inForce()[0])
}

// union joins lists. The first entry of a member counts.
func union(lists ...[]Member) []Member {
	var all []Member
	for _, m := range slices.Concat(lists...) {
		if !has(all, m.ID) {
			all = append(all, m)
		}
	}
	return all
}

func has(list []Member, id joiner.ID) bool {
	return slices.ContainsFunc(list, func(m Member) bool { return m.ID == id })
}

func without(list []Member, leave func(Member) bool) []Member {
	return slices.DeleteFunc(slices.Clone(list), leave)
}

func voters(list []Member) []Member {
	return without(list, func(m Member) bool { return m.Learner })
}

func quorum(list []Member) int { return len(voters(list))/2 + 1 }

// isLearner reports whether the survivor does not vote even if its whole log counts.
func (s Survivor) isLearner() bool {
	return slices.ContainsFunc(s.last(), func(m Member) bool { return m.ID == s.Member && m.Learner })
}

// isRemoved reports whether the data of a survivor has its own removal.
func (s Survivor) isRemoved() bool { return !has(s.last(), s.Member) }

// called is how messages and commands name a member: by its name, or by its ID if the
// name is missing or no plain word. The files may be forged, and people copy commands.
func (m Member) called() string {
	if isPlain(m.Name) {
		return m.Name
	}
	return m.ID.String()
}

func (s Survivor) member() Member { return Member{ID: s.Member, Name: s.Name} }

func (s Survivor) called() string { return s.member().called() }

// at is the host of a survivor, as far as it can be named.
func (s Survivor) at() string {
	if isPlain(s.Host) {
		return s.Host
	}
	return "the host of " + s.called()
}

// isPlain reports whether a shell takes the text as one word without a special meaning.
func isPlain(s string) bool {
	return s != "" && s[0] != '-' && len(s) <= 255 && !strings.ContainsFunc(s, func(r rune) bool {
		return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@:", r)
	})
}

// names lists members: "n1, n2 and n3".
func names(list []Member) string {
	all := make([]string, len(list))
	for i, m := range list {
		all[i] = m.called()
	}
	return enumerated(all)
}

func enumerated(all []string) string {
	if len(all) < 2 {
		return strings.Join(all, "")
	}
	return strings.Join(all[:len(all)-1], ", ") + " and " + all[len(all)-1]
}
