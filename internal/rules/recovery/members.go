package recovery

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// memberLists returns the member lists that may be in effect: the one that is known to be committed, and the one that
// results from the whole log.
func (s Survivor) memberLists() [][]Member {
	if s.Next == nil {
		return [][]Member{s.Members}
	}
	return [][]Member{s.Members, s.Next}
}

// lastMemberList returns the member list that results from the whole log.
func (s Survivor) lastMemberList() []Member { return s.memberLists()[len(s.memberLists())-1] }

// allMembers returns the members in all of a survivor's lists, beginning with those in the last list.
func (s Survivor) allMembers() []Member {
	return union(s.lastMemberList(), s.Members, s.effectiveLists()[0])
}

// union merges lists. If a member appears more than once, its first entry is kept.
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

func voters(list []Member) []Member {
	return filter.Drop(list, func(m Member) bool { return m.Learner })
}

func quorum(list []Member) int { return len(voters(list))/2 + 1 }

// isLearner reports whether the survivor is a learner even after its whole log is applied.
func (s Survivor) isLearner() bool {
	return slices.ContainsFunc(s.lastMemberList(), func(m Member) bool { return m.ID == s.Member && m.Learner })
}

// isRemoved reports whether the survivor's data records its own removal.
func (s Survivor) isRemoved() bool { return !has(s.lastMemberList(), s.Member) }

// displayName returns the name by which messages and commands refer to a member. That is its ID if the name is missing
// or is not a plain word, because the files could be forged and operators copy commands into a shell.
func (m Member) displayName() string {
	if isPlainWord(m.Name) {
		return m.Name
	}
	return m.ID.String()
}

func (s Survivor) member() Member { return Member{ID: s.Member, Name: s.Name} }

func (s Survivor) displayName() string { return s.member().displayName() }

// hostName names the host of a survivor, or describes it if its name is not a plain word.
func (s Survivor) hostName() string {
	if isPlainWord(s.Host) {
		return s.Host
	}
	return "the host of " + s.displayName()
}

// isPlainWord reports whether a shell would read the text as one word without a special meaning.
func isPlainWord(s string) bool {
	return s != "" && s[0] != '-' && len(s) <= 255 && !strings.ContainsFunc(s, func(r rune) bool {
		return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@:", r)
	})
}

// names lists members: "n1, n2 and n3".
func names(list []Member) string {
	return joinWithAnd(mapToStrings(list, Member.displayName))
}

func joinWithAnd(all []string) string {
	if len(all) < 2 {
		return strings.Join(all, "")
	}
	return strings.Join(all[:len(all)-1], ", ") + " and " + all[len(all)-1]
}

// Former describes the members that the plan leaves behind, so that joiner.Former.MayRun can check whether one of them
// is still running. The parameter unrelated is joiner.Policy.Unrelated.
func (p Plan) Former(unrelated []string) joiner.Former {
	f := joiner.Former{Cluster: p.Cluster, Survivor: p.Chosen.Member, Unrelated: unrelated}
	for _, m := range p.Barred {
		f.Members = append(f.Members, m.ID)
	}
	return f
}

// Others returns the members that the plan leaves behind. A plan contains no client URLs, so they are taken from the
// parameter known, which is the member list in this host's data.
func (p Plan) Others(known []joiner.Member) []joiner.Member {
	list := make([]joiner.Member, len(p.Barred))
	for i, m := range p.Barred {
		list[i] = joiner.Member{ID: m.ID, PeerURLs: m.PeerURLs}
		if at := slices.IndexFunc(known, func(k joiner.Member) bool { return k.ID == m.ID }); at >= 0 {
			list[i].ClientURLs = known[at].ClientURLs
		}
	}
	return list
}
