package joiner

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// A host cannot tell its first boot from a reinstallation. Only the other hosts can, by answering. So a host with
// --bootstrap-when-empty bootstraps only if, in one observation, each of the other listed hosts shows that it has
// nothing. Neither time nor the host's own bootstrap record replaces that, so the flag can stay forever.
//
// For example, n2 and n3 are reinstalled while n1 is switched off. With --new, they would take the silence of n1 for an
// answer, and bootstrap a second cluster that has the ID of the first. With this flag, they wait for n1.

// Past is what shows, outside of the data directory, that a host without data has had a cluster.
type Past struct {
	Record    string `json:"record,omitempty"`    // the file that records the host's membership
	Directory string `json:"directory,omitempty"` // its directory for snapshots, if that has any
	Bucket    string `json:"bucket,omitempty"`    // its bucket for snapshots, if that has any
	// Unread explains why the directory or the bucket could not be listed. It then counts as one with snapshots.
	Unread string `json:"unread,omitempty"`
}

// HasPast reports whether this host may have had a cluster, so that --bootstrap-when-empty does not bootstrap one.
func (o Observation) HasPast() bool { return o.pastText() != "" }

func (o Observation) pastText() string {
	switch past, r := o.Past, o.Disk.Record; {
	case past.Record != "":
		return fmt.Sprintf("%q records that it has been a member", past.Record)
	case r != nil && r.Spent:
		return "its bootstrap record shows that its etcd may have run"
	case past.Directory != "":
		return fmt.Sprintf("%q has snapshots", past.Directory)
	case past.Bucket != "":
		return past.Bucket + " has snapshots"
	case past.Unread != "":
		return "it may have snapshots: " + past.Unread
	}
	return ""
}

// WithInitialMembers returns the observation of a host with --bootstrap-when-empty. Such a host probes its list like one
// without the flag, as a Hint, so it joins whichever cluster of its secret runs there, including a restored one. The list
// becomes the discovery source only while the host may still have to start as an initial member.
func (o Observation) WithInitialMembers(p Policy, list Discovery) Observation {
	hasData := o.Disk.State != DiskFresh && !o.Disk.Unused
	if hasData || p.Restore != nil {
		return o
	}

	own := FounderID(p.PeerURLs, list.Token)
	awaitsThisHost := func(c Cluster) bool {
		m, isListed := c.member(own)
		return list.Founded(c.ID) && isListed && !m.Started()
	}
	hasRun := len(o.Clusters) > 0 || o.seesStartedMember()
	if hasRun && !slices.ContainsFunc(o.Clusters, awaitsThisHost) {
		return o
	}

	o.Discovery = list
	o.Hints = slices.DeleteFunc(slices.Clone(o.Hints), func(h Hint) bool { return h.Source == list.Source })
	return o
}

// checkAllEmpty takes the place of the watch. It returns nil if this host has its bootstrap record, and may bootstrap.
func (b bootstrapping) checkAllEmpty() *Plan {
	return first(
		b.awaitStartedCluster,
		b.checkNoPast,
		b.checkListIsFixed,
		b.checkNoEarlierAnswer,
		b.checkBeforeRegistering,
		b.checkViewsMatchList,
		b.awaitProofs,
		b.recordUnlessDone,
	)
}

// checkNoPast keeps a host that has had a cluster from bootstrapping an empty one, which clients would take for theirs.
func (b bootstrapping) checkNoPast() *Plan {
	if !b.o.HasPast() {
		return nil
	}
	return wait(FounderHasPast,
		fmt.Sprintf("%s: this host has no data, and does not bootstrap an empty cluster, because %s",
			b.list.source, b.o.pastText()),
		advice.Of("start the other members, and this host joins them; if all hosts have lost their data, "+
			"to see how to restore it or to start afresh, run: `elastic-etcd status`"))
}

// checkListIsFixed rejects a list from DNS, because hosts that get different answers would each find their list empty.
func (b bootstrapping) checkListIsFixed() *Plan {
	if !b.o.Discovery.dependsOnDNS() {
		return nil
	}
	return wait(FoundersUnproven,
		b.list.source+" has a DNS name that may stand for several hosts, so it is no fixed list of all hosts",
		advice.Of("for %s, list the addresses, or write each host as NAME=HOST", flagWhenEmpty))
}

// awaitProofs waits until each of the other listed hosts shows that it has nothing.
func (b bootstrapping) awaitProofs() *Plan {
	if b.o.AskedForClaim {
		return wait(FoundersUnproven,
			b.list.source+": a host that has data, or restores a snapshot, has asked for this one: waiting for its cluster",
			"start etcd on that host; if there is no such host, try again")
	}

	var missing []string
	for i, peer := range b.list.peers {
		if b.lacksProof(b.list.ids[i]) && !b.runsUnformedEtcd(peer) {
			missing = append(missing, strconv.Quote(peer.Name))
		}
	}
	if len(missing) == 0 {
		return nil
	}

	return wait(FoundersUnproven,
		fmt.Sprintf("%s: %s, and bootstraps only once all others have shown that they have no data (missing: %s)",
			b.list.source, b.list.roleText(), strings.Join(missing, ", ")),
		advice.Of("start etcd on those hosts, with the same list, secret and %s, and open their peer ports; "+
			"if it is waiting there already, its log says why", flagWhenEmpty))
}

// runsUnformedEtcd reports whether a listed host has bootstrapped already, and its etcd is waiting for the others. The
// earlier rules have made sure that each view lists exactly the initial members, and none that has started.
func (b bootstrapping) runsUnformedEtcd(peer Peer) bool {
	return slices.ContainsFunc(b.o.Views, func(v View) bool {
		return v.PeerVerified && overlap(peer.URLs, []string{v.From})
	})
}

func (b bootstrapping) recordUnlessDone() *Plan {
	if b.hasRecord() {
		return nil
	}
	plan := b.list.recordStep(b.ownEntry)
	plan.Text += "; the others have shown that they have no data"
	return plan
}
