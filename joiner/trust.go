package joiner

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// This file decides which member lists are accepted. docs/internals/strategies.md has the rules.
//
// What counts is where an answer comes from, and not what it claims. Many hosts know a discovery token, an address
// may be reused after its host is gone, and anyone can compute the ID of a cluster from the registrations of its
// token.

// MemberList is the member list that one address has reported. An address whose testimony supports a list is called a
// witness of that list.
type MemberList struct {
	URL     string
	Cluster ID
	Member  ID // the claimed ID of the server that answers
	Leader  ID
	Term    uint64
	Members []Member
	// Alone reports that the server does not claim a quorum. Such an answer supports no list, but it can contradict
	// one.
	Alone bool
	// Peer reports an answer from a peer port. It identifies neither the server nor a
	// quorum, so it only confirms a list for which another server claims a quorum.
	Peer bool
	// Verified reports that the answer came over TLS, with a certificate signed by the
	// configured CA.
	Verified bool
	// Named reports that the administrator configured the address, or the address from
	// which it was guessed.
	Named bool
	// For lists the peer URLs from which the address was guessed.
	For []string
	// IP is the address to which the host name in the URL resolved, or "" without a
	// host name. One host may have several names.
	IP string
	// Bars lists the members that, according to the server, were left behind by a recovery.
	Bars []ID
}

// SeveralIPs is the IP value of a host name that resolved to more than one address. The owner of such a name can
// point it at the host of another witness, so it is not counted as a separate host.
const SeveralIPs = "several"

// Witness is an address that supports the member list of a cluster.
type Witness struct {
	URL    string `json:"url"`
	Member ID     `json:"member"` // the member that answers there
	// Verified and Named have the same meaning as in MemberList.
	Verified bool `json:"verified,omitempty"`
	Named    bool `json:"named,omitempty"`
	// For lists the peer URLs from which the address was guessed.
	For []string `json:"for,omitempty"`
	// Peer reports that the address is a peer port. Its answer is never enough to archive data or to update an address.
	Peer bool `json:"peer,omitempty"`
	// IP has the same meaning as in MemberList.
	IP string `json:"ip,omitempty"`
}

func (w Witness) String() string {
	if w.Member == 0 { // a peer port does not identify its member
		return "the server at " + w.URL
	}
	return fmt.Sprintf("member %s at %s", w.Member, w.URL)
}

// Witnesses is the list of witnesses that support a member list, sorted by URL.
type Witnesses []Witness

// String names the first witnesses and counts the rest.
func (w Witnesses) String() string {
	const most = 3
	names := mapped(w[:min(len(w), most)], Witness.String)
	if len(w) > most {
		names = append(names, fmt.Sprintf("%d more", len(w)-most))
	}
	return strings.Join(names, ", ")
}

// AcceptedList is a member list together with its witnesses. AcceptLists returns the ones that are accepted.
type AcceptedList struct {
	Cluster       ID
	Leader        ID
	Term          uint64
	Members       []Member
	Witnesses     Witnesses
	withoutQuorum Witnesses // witnesses that claim no quorum
	key           string
}

// Key returns a key that is equal for lists with the same content.
func (b AcceptedList) Key() string { return b.key }

// Dispute is a cluster with two contradicting member lists, each of which would be accepted on its own. It names
// one witness of each.
type Dispute struct {
	Cluster ID      `json:"cluster"`
	One     Witness `json:"one"`
	Other   Witness `json:"other"`
}

// AcceptLists decides which member lists to accept, from all the answers of one observation. It returns at most one list
// for each cluster, and the disputed clusters, both sorted by cluster ID. The parameter known lists the members in this
// host's data directory, and d contains the initial members of its token. Either may be empty.
//
// A list has enough witnesses in one of two cases:
//   - A quorum of its own started voters report it, each at an address that the list contains, with the same
//     leader and term.
//   - One answer that contains it is verified by TLS.
//
// To be accepted, a list must also have stronger witnesses than every other list of the same cluster that has enough
// witnesses. If all its witnesses are on one host, they must even be stronger than those of the lists with too few
// witnesses.
func AcceptLists(said []MemberList, known []Member, d Discovery) ([]AcceptedList, []Dispute) {
	var accepted []AcceptedList
	var disputes []Dispute
	said = withoutBarred(said)
	all := addPeerPortWitnesses(listsWithWitnesses(said), said)
	for len(all) > 0 {
		id := all[0].Cluster
		n := slices.IndexFunc(all, func(b AcceptedList) bool { return b.Cluster != id })
		if n < 0 {
			n = len(all)
		}
		switch best, other, clear := strongestList(all[:n], known, d); {
		case clear:
			accepted = append(accepted, best)
		case len(best.Witnesses) > 0:
			disputes = append(disputes, Dispute{id, best.Witnesses[0], other.allWitnesses()[0]})
		}
		all = all[n:]
	}

	return accepted, disputes
}

// withoutBarred drops the answers of members that, according to a verified answer, were left behind by a recovery.
// They only know the list from before the recovery.
func withoutBarred(said []MemberList) []MemberList {
	left := said
	for _, by := range said {
		if by.Verified && len(by.Bars) > 0 {
			left = filter.Drop(left, func(t MemberList) bool { return by.Cluster == t.Cluster && slices.Contains(by.Bars, t.Member) })
		}
	}
	return left
}

// listsWithWitnesses returns the lists that have witnesses, sorted by cluster ID and first
// witness.
func listsWithWitnesses(said []MemberList) []AcceptedList {
	var all []AcceptedList
	index := map[string]int{}
	key := make([]byte, 0, 1024)
	for _, t := range said {
		if t.Peer {
			continue
		}
		key = t.appendAgreementKey(key[:0])
		i, known := index[string(key)]
		if !known {
			i = len(all)
			all = append(all, AcceptedList{Cluster: t.Cluster, Leader: t.Leader, Term: t.Term, Members: t.Members, key: string(key)})
			index[all[i].key] = i
		}
		all[i].addWitness(t)
	}

	all = slices.DeleteFunc(all, func(b AcceptedList) bool { return len(b.Witnesses)+len(b.withoutQuorum) == 0 })
	slices.SortFunc(all, func(a, b AcceptedList) int {
		return cmp.Or(cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.allWitnesses()[0].URL, b.allWitnesses()[0].URL))
	})

	return all
}

// addPeerPortWitnesses adds the peer ports that confirm a list for which another server claims a
// quorum.
func addPeerPortWitnesses(lists []AcceptedList, said []MemberList) []AcceptedList {
	answered := map[ID]bool{} // members that answer at a client port, which takes precedence
	for _, t := range said {
		if !t.Peer {
			answered[t.Member] = true
		}
	}

	for i := range lists {
		for _, t := range said {
			if t.Peer && len(lists[i].Witnesses) > 0 && t.contains(lists[i]) {
				lists[i].confirm(t, answered)
			}
		}
	}

	return lists
}

// confirm adds a witness for the member whose peer port gave the answer t.
func (b *AcceptedList) confirm(t MemberList, answered map[ID]bool) {
	for _, m := range b.Members {
		w := Witness{URL: t.URL, Member: m.ID, Verified: t.Verified, Named: t.Named, Peer: true, IP: t.IP}
		if !answered[m.ID] && m.Started() && !m.Learner && w.isAt(m) {
			b.Witnesses = b.Witnesses.with(w)
		}
	}
}

// contains reports whether an answer contains this list, regardless of the leader and the term.
func (t MemberList) contains(b AcceptedList) bool {
	t.Leader, t.Term = b.Leader, b.Term
	return t.Cluster == b.Cluster && len(t.Members) == len(b.Members) && t.agreementKey() == b.key
}

// agreementKey returns a key made of everything that the witnesses of a list must agree on. It omits the names of
// unstarted members, because with SRV records the initial members know each other by different names.
func (t MemberList) agreementKey() string { return string(t.appendAgreementKey(nil)) }

func (t MemberList) appendAgreementKey(b []byte) []byte {
	byID := func(a, b Member) int { return cmp.Compare(a.ID, b.ID) }
	if !slices.IsSortedFunc(t.Members, byID) {
		t.Members = slices.SortedFunc(slices.Values(t.Members), byID)
	}

	b = appendNumbers(b, uint64(t.Cluster), uint64(t.Leader), t.Term)
	for i := range t.Members {
		m := &t.Members[i]
		b = strconv.AppendBool(appendNumbers(b, uint64(m.ID)), m.Learner)
		b = appendSorted(appendSorted(b, m.PeerURLs), m.ClientURLs)
		if m.Started() {
			b = appendText(b, m.Name)
		}
	}

	return b
}

func appendNumbers(b []byte, list ...uint64) []byte {
	for _, n := range list {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

func appendSorted(b []byte, list []string) []byte {
	if len(list) > 1 {
		list = sorted(list)
	}
	b = appendNumbers(b, uint64(len(list)))
	for _, s := range list {
		b = appendText(b, s)
	}
	return b
}

// appendText appends a string with its length as a prefix, so that one string cannot be mistaken for two.
func appendText(b []byte, s string) []byte {
	return append(appendNumbers(b, uint64(len(s))), s...)
}

// addWitness adds the source of an answer as a witness if the answer is verified, or if it comes from a started voter
// at a configured address or at one of that voter's own addresses.
func (b *AcceptedList) addWitness(t MemberList) {
	w := Witness{URL: t.URL, Member: t.Member, Verified: t.Verified, Named: t.Named, For: t.For, IP: t.IP}
	m, listed := memberIn(b.Members, t.Member)
	isAtItsAddress := t.Named || w.isAt(m)
	isListedVoter := listed && m.Started() && !m.Learner && isAtItsAddress
	if !t.Verified && !isListedVoter {
		return
	}
	if t.Alone {
		b.withoutQuorum = b.withoutQuorum.with(w)
	} else {
		b.Witnesses = b.Witnesses.with(w)
	}
}

func (w Witnesses) with(one Witness) Witnesses {
	w = append(slices.Clip(w), one)
	slices.SortFunc(w, func(a, b Witness) int { return cmp.Compare(a.URL, b.URL) })
	return w
}

// allWitnesses returns the witnesses with and without a quorum.
func (b AcceptedList) allWitnesses() Witnesses { return slices.Concat(b.Witnesses, b.withoutQuorum) }

// host returns the IP of a witness, or else the host in its URL.
func (w Witness) host() string { return cmp.Or(w.IP, hostOf(w.URL)) }

// isAt reports whether a witness answers at a listed address of a member, or at the
// client port that was guessed from its peer URL.
func (w Witness) isAt(m Member) bool {
	return overlap(m.ClientURLs, []string{w.URL}) || overlap(m.PeerURLs, slices.Concat(w.For, []string{w.URL}))
}

// hasEnoughWitnesses reports whether the list is verified by TLS, or supported by a quorum of its started voters.
func (b AcceptedList) hasEnoughWitnesses() bool {
	hasQuorum := len(b.Witnesses) > 0 && len(b.Witnesses.members()) >= quorum(b.startedVoters())
	return b.isVerified() || hasQuorum
}

func (b AcceptedList) isVerified() bool {
	return slices.ContainsFunc(b.Witnesses, func(w Witness) bool { return w.Verified && !w.Peer })
}

// Certain reports whether the list cannot have been forged by a single host: it is verified by TLS, or its
// witnesses are on several hosts.
func (b AcceptedList) Certain() bool {
	return b.isVerified() || b.strength(nil, Discovery{}).onSeveralHosts
}

// members returns the IDs of the members at these addresses.
func (w Witnesses) members() map[ID]bool {
	ids := map[ID]bool{}
	for _, w := range w {
		ids[w.Member] = true
	}
	return ids
}

func (b AcceptedList) startedVoters() int {
	return count(b.Members, func(m Member) bool { return m.Started() && !m.Learner })
}

// strongestList returns the list that has enough witnesses and beats every other list of
// the same cluster. If there are lists with enough witnesses but none beats all others,
// best and other contradict each other. If no list has enough witnesses, best is empty.
func strongestList(lists []AcceptedList, known []Member, d Discovery) (best, other AcceptedList, clear bool) {
	for i, b := range lists {
		if !b.hasEnoughWitnesses() {
			continue
		}
		rest := slices.Concat(lists[:i], lists[i+1:])
		n := slices.IndexFunc(rest, func(o AcceptedList) bool { return !b.beats(o, known, d) })
		switch {
		case n < 0:
			return b, AcceptedList{}, true
		case len(best.Witnesses) == 0:
			best = b
			other = rest[n]
		}
	}

	return best, other, false
}

// beats reports whether this list is preferred to another list of the same cluster. A list with too few witnesses
// may simply come from a member that lags behind. It therefore only contradicts a list whose witnesses are all on
// one host, and only if it comes from another host.
func (b AcceptedList) beats(o AcceptedList, known []Member, d Discovery) bool {
	s := b.strength(known, d)
	other := o.strength(known, d)
	cannotContradict := s.onSeveralHosts || o.allWitnesses().onHostsOf(b.Witnesses)
	isMerelyBehind := !o.hasEnoughWitnesses() && cannotContradict && s.verified == other.verified
	return s.beats(other) || isMerelyBehind
}

// onHostsOf reports whether each witness shares its host with one of the others.
func (w Witnesses) onHostsOf(others Witnesses) bool {
	return !slices.ContainsFunc(w, func(w Witness) bool {
		return w.host() == SeveralIPs || !slices.ContainsFunc(others, func(o Witness) bool { return o.host() == w.host() })
	})
}

// strength describes how hard it would be to forge the witnesses of a list.
type strength struct {
	verified       bool
	onSeveralHosts bool   // the witnesses are on more than one host
	source         source // the strongest source of a witness address
	// sourceNamesSeveralHosts reports that the addresses from the strongest source are on more than one host. A single
	// address from that source proves little, because a host can easily get its own address listed.
	sourceNamesSeveralHosts bool
}

// source says where an address comes from.
type source int

const (
	fromStrangers      source = iota // another registration, or an answer
	fromInitialMembers               // a registration of an initial member
	fromAdmin                        // the settings of the administrator
	fromData                         // this host's data directory, with the ID of the member that answers
)

// beats reports whether these witnesses are stronger than o. Verified TLS decides first. Otherwise they must be
// stronger in one respect and weaker in none. The raft term is never compared, because any server can claim a high
// term. If each list comes from a single host, the address of an initial member does not count either, because another
// host may have that address by now.
func (s strength) beats(o strength) bool {
	if s.verified != o.verified {
		return s.verified
	}
	few := filter.FalseFirst(s.onSeveralHosts, o.onSeveralHosts)
	twice := filter.FalseFirst(s.sourceNamesSeveralHosts, o.sourceNamesSeveralHosts)
	more := cmp.Compare(s.source, o.source)
	sourceCounts := s.onSeveralHosts || s.source > fromInitialMembers
	hasBetterSource := more > 0 && sourceCounts
	isNeverWeaker := few >= 0 && twice >= 0 && more >= 0
	isOnceStronger := few > 0 || twice > 0 || hasBetterSource
	return isNeverWeaker && isOnceStronger
}

func (b AcceptedList) strength(known []Member, d Discovery) strength {
	s := strength{verified: b.isVerified()}
	hosts := map[string]bool{}
	named := map[source]map[string]bool{}
	for _, w := range b.allWitnesses() {
		from, host := w.source(known, d), w.host()
		if named[from] == nil {
			named[from] = map[string]bool{}
		}
		if host != SeveralIPs {
			hosts[host], named[from][host] = true, true
		}
		s.source = max(s.source, from)
	}

	s.onSeveralHosts = len(hosts) > 1
	s.sourceNamesSeveralHosts = len(named[s.source]) > 1
	return s
}

func (w Witness) source(known []Member, d Discovery) source {
	m, found := memberIn(known, w.Member)
	switch {
	case found && w.isAt(m):
		return fromData
	case w.Named:
		return fromAdmin
	case d.isInitialMember(w):
		return fromInitialMembers
	}
	return fromStrangers
}

// isInitialMember reports whether a witness is on the host of an initial member.
func (d Discovery) isInitialMember(w Witness) bool {
	return onHosts(w.URL, registeredURLs(d.initialEntries()))
}

func memberIn(list []Member, id ID) (Member, bool) {
	return find(list, func(m Member) bool { return m.ID == id })
}

// witnessesToChangeData is the number of members that must support a list before this host archives its data or updates
// its address. A single forged address can therefore cause neither.
const witnessesToChangeData = 2

// hasStrongEvidence reports whether the answers about a cluster are trustworthy enough to archive this host's data or to
// update its address. Either an answer is verified, or two members that are listed in the data support the list
// from their known addresses.
func (d Disk) hasStrongEvidence(c Cluster) bool {
	return c.isVerified() || d.countKnownWitnesses(c) >= witnessesToChangeData
}

// wasRemoved reports whether it is certain enough that a cluster which does not list this host's member has removed
// it. A host that leaves a cluster of two never learns that its removal was committed, but it has the removal in
// its log. In that case, one member that confirms it is enough.
func (d Disk) wasRemoved(c Cluster) bool {
	isLoggedAndConfirmed := d.RemovalLogged && d.countKnownWitnesses(c) > 0
	return d.Removed || d.hasStrongEvidence(c) || isLoggedAndConfirmed
}

// mayArchive reports whether to archive the data of a member that an accepted cluster does not list. Unused data holds
// nothing that could be lost, so any such cluster is evidence enough. That exception does not apply if the data cannot
// be archived automatically, because the result would be a refusal, and such weak evidence must not keep this host
// down.
func (d Disk) mayArchive(p Policy, c Cluster) bool {
	nothingToLose := d.Unused && d.whyNotArchiveToJoin() == "" && !p.keepsData()
	return d.wasRemoved(c) || nothingToLose
}

// Trusts reports whether the answers about a cluster are trustworthy enough to keep this host's etcd from starting.
func (d Disk) Trusts(c Cluster) bool {
	return c.isVerified() || d.countKnownWitnesses(c) >= d.witnessesToBlock()
}

func (d Disk) unconfirmedRemovalText(p Policy, c Cluster) string {
	return fmt.Sprintf("cluster %s does not list member %s, according to %s, "+
		"but fewer than two members listed in the data directory %q confirm this", c.ID, d.MemberID, c.Witnesses, p.DataDir)
}

// witnessesToBlock returns how many members it takes to keep this host's etcd from starting. Refusing a start moves no
// data, so one member is enough if the data lists only one other.
func (d Disk) witnessesToBlock() int {
	others := len(d.Members)
	if _, listed := memberIn(d.Members, d.MemberID); listed {
		others--
	}
	return max(1, min(witnessesToChangeData, others))
}

// countKnownWitnesses counts the members that support a cluster from addresses that are listed in the data. Members on
// the same host count once.
func (d Disk) countKnownWitnesses(c Cluster) int {
	ids, hosts := map[ID]bool{}, map[string]bool{}
	for _, w := range c.Witnesses {
		m, known := memberIn(d.Members, w.Member)
		if known && !w.Peer && m.ID != d.MemberID && w.isAt(m) {
			ids[m.ID], hosts[w.host()] = true, true
		}
	}
	delete(hosts, SeveralIPs)
	return min(len(ids), len(hosts))
}

func (w Witnesses) has(one Witness) bool {
	return slices.ContainsFunc(w, func(w Witness) bool { return w.URL == one.URL })
}

// listsAt reports whether the data lists this member on the host of the URL at.
func (d Disk) listsAt(id ID, at string) bool {
	m, known := memberIn(d.Members, id)
	return known && slices.ContainsFunc(slices.Concat(m.PeerURLs, m.ClientURLs), func(u string) bool { return hostOf(u) == hostOf(at) })
}

func (c Cluster) isVerified() bool { return AcceptedList{Witnesses: c.Witnesses}.isVerified() }

// isCertain is AcceptedList.Certain.
func (c Cluster) isCertain() bool { return AcceptedList{Witnesses: c.Witnesses}.Certain() }

// relevantDispute returns the dispute about the cluster of this host's data or sources.
func (o Observation) relevantDispute() (Dispute, bool) {
	return find(o.Disputes, func(d Dispute) bool {
		return d.Cluster == o.Disk.ClusterID || o.Discovery.LeadsTo(d.Cluster) || d.One.Named || d.Other.Named
	})
}

// awaitAgreement waits until only one of two contradicting member lists remains.
func (o Observation) awaitAgreement() *Plan {
	d, found := o.relevantDispute()
	if !found {
		return nil
	}
	return wait(ListsDiffer,
		fmt.Sprintf("%s and %s report different member lists of cluster %s, and no evidence shows which one is correct", d.One, d.Other, d.Cluster),
		advice.Of("find out which of the two is a member of your cluster, and stop the other one; "+
			"or pass the client URLs of the members (%s) or the CA of the cluster (%s)", flagEndpoints, flagCACert))
}

// withWitnesses adds the witnesses to a plan that depends on a member list.
func (o Observation) withWitnesses(plan *Plan) *Plan {
	if c, found := o.cluster(plan.Cluster); found && plan.Step.Lasting() {
		plan.Witnesses = c.Witnesses
	}
	return plan
}
