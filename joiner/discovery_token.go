package joiner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// A token prevents a second bootstrap only because the slots of its initial members are taken. If the discovery service
// is restored from a backup that predates the bootstrap, slots are free again. The members cannot put the original
// registrations back: the initial members may be long gone, and a new host may have taken a slot, which is never freed.
//
// So they fill the free slots with placeholders. A placeholder names the cluster, and takes the place of the
// initial members' IDs in saying which cluster the token leads to. Its key is not the member ID that belongs to its URL,
// so a release that does not know placeholders finds the list of initial members invalid. One placeholder in the slot of
// an initial member therefore keeps every release from bootstrapping. In a later slot, it means nothing.

const placeholderPrefix = "used-by-"

// placeholder returns the nth placeholder of a cluster. All members derive the same ones, so they can repair a token
// at the same time. The discovery service requires a URL, and distinct names and URLs.
func placeholder(cluster ID, n string) Entry {
	name := placeholderPrefix + cluster.String() + "-" + n
	return Registration(name, []string{"https://" + name + ".invalid:2380"}, "")
}

// PlaceholderOf returns the cluster that has put this entry into a token to take up a free slot. The result is false
// for the registration of a host.
func (e Entry) PlaceholderOf() (cluster ID, is bool) {
	rest, found := strings.CutPrefix(e.Value, placeholderPrefix)
	if !found {
		return 0, false
	}
	rest, _, _ = strings.Cut(rest, "=")
	hex, n, _ := strings.Cut(rest, "-")
	cluster, err := ParseID(hex)
	if err != nil || e != placeholder(cluster, n) {
		return 0, false
	}
	return cluster, true
}

// usedBy returns the cluster of the first placeholder in the slot of an initial member.
func (d Discovery) usedBy() (cluster ID, found bool) {
	for _, e := range d.initialEntries() {
		if cluster, found = e.PlaceholderOf(); found {
			return cluster, true
		}
	}
	return 0, false
}

// freeSlots returns how many slots of initial members a token has left.
func (d Discovery) freeSlots() int {
	if !d.hasRegistrations() {
		return 0
	}
	return max(d.Size-len(d.Entries), 0)
}

func (d Discovery) missingPlaceholders(cluster ID) (missing []Entry) {
	for n := 1; len(missing) < d.freeSlots(); n++ {
		if e := placeholder(cluster, fmt.Sprint(n)); !slices.Contains(d.Entries, e) {
			missing = append(missing, e)
		}
	}
	return missing
}

// Origin returns the cluster that the token leads to, or 0 while it has free slots.
func (d Discovery) Origin() ID {
	id, _ := d.bootstrappedID()
	return id
}

// Placeholders returns the entries that mark all slots of a token as used by a cluster.
func Placeholders(cluster ID, size int) []Entry {
	return Discovery{Kind: KindBucket, Size: size}.missingPlaceholders(cluster)
}

// RunningMember is what the host of a running member knows about its cluster, with or without a quorum.
type RunningMember struct {
	Cluster ID
	// Origin is the cluster itself or the one that it succeeds, and 0 if the token does not lead to the cluster.
	Origin        ID
	Registrations []Entry // of all members that have started
}

// RunningMember reports whether this host runs a member of a cluster that has formed.
func (o Observation) RunningMember() (RunningMember, bool) {
	members, runs := o.membersOfRunningEtcd()
	m := RunningMember{Cluster: o.Disk.ClusterID}
	switch s := o.Disk.Restore.Succession; {
	case o.Discovery.LeadsTo(m.Cluster):
		m.Origin = o.Discovery.Origin()
	case s.Cluster == m.Cluster:
		m.Origin = s.Of
	}

	for _, member := range members {
		if member.Started() {
			m.Registrations = append(m.Registrations, Registration(member.Name, member.PeerURLs, o.Discovery.Token))
		}
	}

	return m, runs
}

var bucketHint = advice.Of("check the URL, and this host's keys and permissions for the bucket; " +
	"if the token is missing or damaged, running members repair it within a minute; " +
	"only if no cluster has ever run with this token, create another one: `elastic-etcd discovery new`")

// TokenUpdate holds the changes that make a token lead to the current members.
type TokenUpdate struct {
	// Repair is set if the token has free slots. It holds the placeholders for them (see placeholder), followed by the
	// registrations of the members. They must be written in this sequence, and none after one has failed, because a
	// registration in a free slot would help new hosts to bootstrap.
	Repair   []Entry
	Register *Entry  // this host's member, if it is missing
	Delete   []Entry // the registrations of hosts that are not members, only in a group
}

// UpdateToken returns the changes that maintain on this host makes to the token. The registrations must have been
// read before the member list: a host registers after it was added, and would otherwise appear to have left.
func UpdateToken(p Policy, o Observation) (u TokenUpdate) {
	o.Discovery.Error = "" // after an error, the registrations are those of an earlier answer
	d := o.Discovery
	if o.mayRepairToken() {
		return TokenUpdate{Repair: o.tokenRepair()}
	}

	c, _ := o.cluster(o.Disk.ClusterID)
	self, isMember := c.member(o.Disk.MemberID)
	runsHere := isMember && self.Started() && o.Disk.Running
	isOurToken := d.hasRegistrations() && d.LeadsTo(c.ID)
	if !runsHere || !isOurToken || d.freeSlots() > 0 {
		return u
	}

	u.Register = registrationAfterJoin(Policy{Name: self.Name, PeerURLs: self.PeerURLs}, o)
	// A host that came too late to be an initial member has registered, and may be waiting for another host's join.
	if !p.Group || c.InFlight() || o.sharesToken(p, c) {
		return u
	}

	u.Delete = filter.Drop(d.Entries[d.Size:], c.hasMemberOf)
	return u
}

// mayRepairToken reports whether the token has free slots although this host runs a member of a cluster. That needs no
// quorum, because a cluster without one must not get a rival either.
func (o Observation) mayRepairToken() bool {
	d := o.Discovery
	_, runs := o.membersOfRunningEtcd()
	_, used := d.usedBy()
	isOfOtherCluster := used && !d.LeadsTo(o.Disk.ClusterID)
	return runs && d.freeSlots() > 0 && !isOfOtherCluster
}

// tokenRepair returns TokenUpdate.Repair. It registers all members, because the other hosts may not run maintain.
func (o Observation) tokenRepair() []Entry {
	d := o.Discovery
	entries := d.missingPlaceholders(o.Disk.ClusterID)
	members, _ := o.membersOfRunningEtcd()
	for _, m := range members {
		e := Registration(m.Name, m.PeerURLs, d.Token)
		if _, registered := d.entry(e.Key); m.Started() && !registered {
			entries = append(entries, e)
		}
	}
	return entries
}

// membersOfRunningEtcd returns the members of the cluster whose member runs on this host, according to its quorum or else
// to the data. A list without this host's member may be forged, and must not prevent a repair. It ignores a cluster that
// has never formed, and the etcd that the installation of a package has started.
func (o Observation) membersOfRunningEtcd() (members []Member, runs bool) {
	members = o.Disk.Members
	if c, _ := o.cluster(o.Disk.ClusterID); o.IsMember() {
		members = c.Members
	}
	_, isListed := memberIn(members, o.Disk.MemberID)
	_, isAloneAtLoopback := o.Disk.aloneAtLoopback()
	isFromPackage := isAloneAtLoopback && !o.Disk.bootstrappedWith(o.Discovery.Token)
	hasFormed := slices.ContainsFunc(members, Member.Started)
	return members, o.Disk.Running && isListed && hasFormed && !isFromPackage
}

// sharesToken reports whether another cluster answers that may belong to the token, for example after a restore
// while the old cluster still runs. New hosts must find both clusters, so that they join neither.
func (o Observation) sharesToken(p Policy, c Cluster) bool {
	return slices.ContainsFunc(o.answeringClusters(), func(v View) bool {
		mayBeOfToken := o.Discovery.LeadsTo(v.ClusterID) || o.Discovery.isUncheckedSuccessor(p, v.ClusterID)
		return v.ClusterID != c.ID && mayBeOfToken
	})
}

// hasMemberOf reports whether a registration leads to a member.
func (c Cluster) hasMemberOf(e Entry) bool {
	peer, err := e.Peer()
	return err == nil && c.lists(peer.URLs)
}

// Members do not need their token, so nothing else shows that it is broken until a host has to be replaced.

// TokenProblem explains why a new host cannot join a cluster with the token of this host.
type TokenProblem struct {
	Kind TokenProblemKind
	Text string
	Hint string

	hint advice.Packed
}

func tokenProblem[H hintText](kind TokenProblemKind, text string, hint H) *TokenProblem {
	problem := &TokenProblem{Kind: kind, Text: text}
	problem.Hint, problem.hint = adviceOf(hint).Pack()
	return problem
}

// Advice is Hint with its commands.
func (p TokenProblem) Advice() advice.Advice { return p.hint.For(p.Hint) }

// TokenProblemKind is the kind of a TokenProblem. Its values appear in JSON.
type TokenProblemKind string

// The kinds.
const (
	TokenLost        TokenProblemKind = "token-lost"        // only another token helps
	TokenOutdated    TokenProblemKind = "token-outdated"    // maintain repairs it
	TokenUnreachable TokenProblemKind = "token-unreachable" // the discovery service fails, or rejects this host
)

// TokenProblemOf returns what is wrong with the token of a member's host, or nil.
func TokenProblemOf(p Policy, o Observation) *TokenProblem {
	d := o.Discovery
	members, runs := o.membersOfRunningEtcd()
	if !d.hasRegistrations() || !runs {
		return nil
	}

	repair := advice.Of("run on a member: `elastic-etcd maintain`").On(advice.AnyMember)
	if d.Error == "" && o.mayRepairToken() {
		return tokenProblem(TokenOutdated,
			d.Name()+" has free slots, as after a restore from an old backup, so new hosts could bootstrap a second cluster", repair)
	}

	c, _ := o.cluster(o.Disk.ClusterID)
	hasOtherSources := p.Endpoints || len(o.Hints) > 0
	if hasOtherSources && c.Named {
		return nil
	}

	lost := func(why string) *TokenProblem {
		return tokenProblem(TokenLost, "no new host can join, because "+why, d.replaceTokenHint())
	}

	other, _ := d.bootstrappedID()
	readsSuccessor := (p.Group && p.HasSecret) || d.IsTakenBeforeRestore()
	mayBeSuccessor := readsSuccessor && o.Discovery.isUncheckedSuccessor(p, o.Disk.ClusterID)
	switch {
	case d.Refuses:
		return tokenProblem(TokenUnreachable, "no new host can join, because the discovery service rejects hosts with these settings: "+d.Error,
			"check the user, password, CA, certificate and key for discovery, and the certificate of the service")
	case d.Error != "" && d.Kind == KindBucket:
		return tokenProblem(TokenUnreachable, "no new host can join while "+d.Name()+" cannot be used: "+d.Error, bucketHint)
	case d.Error != "":
		return tokenProblem(TokenUnreachable, "no new host can join while the discovery service does not answer: "+d.Error,
			advice.Of("start the service, and check the network path to it; if it is gone for good, %s",
				d.replaceTokenHint()))
	case d.Missing:
		return lost("the discovery service does not know the token (" + d.Name() + ")")
	case d.Invalid != "":
		return lost(d.Name() + " is invalid: " + d.Invalid)
	case !d.LeadsTo(o.Disk.ClusterID) && !mayBeSuccessor:
		return lost(fmt.Sprintf("%s leads to cluster %s, and not to this cluster", d.Name(), other))
	case !slices.ContainsFunc(d.Entries, Cluster{Members: members}.hasMemberOf):
		return tokenProblem(TokenOutdated, "no new host can join, because no current member is registered in "+d.Name(), repair)
	}

	return nil
}

// replaceTokenHint explains how to give a running cluster another token. The sequence matters: a new token bootstraps a
// second cluster until a member has filled its slots.
func (d Discovery) replaceTokenHint() advice.Advice {
	setup := "elastic-etcd setup --discovery"
	if d.Kind == KindV3 {
		setup = "elastic-etcd setup --discovery-token and --discovery-endpoints"
	}
	return advice.Of("create a token of the same size (elastic-etcd discovery new), and on each member, "+
		"pass it to %s; then run elastic-etcd maintain there; "+
		"give that token to new hosts only when elastic-etcd discovery show lists the members in it, "+
		"because until then they would bootstrap a second cluster", advice.Text(setup))
}
