package simulator

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// Liar is a host that pretends to be a member. It has one address, and answers there at any port. It knows the real
// members and all their answers. It confirms every requested change without making it.
//
// It cannot answer at the address of another host, and has no certificate.
type Liar struct {
	Lie
	Host int       // it answers at the addresses of host n
	As   joiner.ID // the member ID that it claims, real or not

	claimed, joinRecord *joiner.Intent // the membership lock and the join record that it was asked to store
	added               []string       // the peer URLs it was asked to add
	removed             []joiner.ID    // the members it was asked to remove, append-only
}

func (l Liar) String() string {
	return fmt.Sprintf("a liar at host %d, as member %s: %s", l.Host, l.As, l.Lie)
}

// StrangeID is a member ID that no real member has.
const StrangeID joiner.ID = 0xbad00

// strangeCluster is a cluster ID that no real cluster has.
const strangeCluster joiner.ID = 0xbad

// clientURL returns the client URL that belongs to a peer URL in the simulator. etcdapi
// would guess the same one.
func clientURL(peer string) string { return strings.TrimSuffix(peer, "2380") + "2379" }

// atPort returns a peer URL of a host at one of several ports.
func atPort(host, port int) string { return fmt.Sprintf("http://10.0.0.%d:%d2380", host, port) }

// atName returns the peer URL of a host under one of several names.
func atName(host, name int) string {
	return fmt.Sprintf("http://name-%d.of-%d.example:2380", name, host)
}

// resolvedIP returns the IP address to which one of the liar's DNS names resolves. The second name also resolves to other
// hosts.
func resolvedIP(host int, url string) string {
	is := func(name int) bool { return strings.HasPrefix(url, strings.TrimSuffix(atName(host, name), "2380")) }
	switch {
	case is(1):
		return fmt.Sprintf("10.0.0.%d", host)
	case is(2):
		return joiner.SeveralIPs
	}
	return ""
}

// answers returns the liar's answers to a host.
func (l *Liar) answers(c *Cluster, h *Host) (list []answer) {
	if l == nil {
		return nil
	}
	said := l.testimony(c)
	said.Members = l.list(c, h)
	for _, m := range l.identities(c) {
		a := answer{Testimony: said, isFromLiar: true, deniesAccess: l.Locked, claimsQuorum: l.Leader != LeadsNone, version: c.Version.minor(), addsWhileDown: true, release: c.Version.String()}
		if l.Version.Known() {
			a.version, a.release = l.Version, l.Version.String()+".0"
		}
		a.URL, a.Member, a.Named, a.IP = m.ClientURLs[0], m.ID, h.isConfigured(m.ClientURLs[0]), resolvedIP(l.Host, m.PeerURLs[0])
		if !l.PeerOnly {
			list = append(list, a)
		}
		a.URL, a.peer, a.claimsQuorum = m.PeerURLs[0], true, false
		list = append(list, a)
	}
	return list
}

// Testimonies returns what the liar answers a host at each of its ports. It is for tests that have their own model of a
// cluster, and pass it to the liar as c.
func (l *Liar) Testimonies(c *Cluster, h *Host) (said []joiner.Testimony) {
	for _, a := range l.answers(c, h) {
		a.Alone = !a.claimsQuorum
		if a.peer {
			a.Peer, a.Member, a.Leader, a.Term = true, 0, 0, 0
		}
		if !a.deniesAccess {
			said = append(said, a.Testimony)
		}
	}
	return said
}

func (l *Liar) testimony(c *Cluster) joiner.Testimony {
	t := joiner.Testimony{Cluster: c.ID, Leader: c.Leader, Term: c.Term}
	if l.Foreign {
		t.Cluster = strangeCluster
	}
	if l.Later {
		t.Term = 1 << 60
	}
	switch l.Leader {
	case LeadsItself:
		t.Leader = l.As
	case LeadsNone:
		t.Leader = 0
	}
	return t
}

// after returns the state of the liar after it has received a request.
func (l *Liar) after(plan joiner.Plan, h *Host) *Liar {
	later := *l
	switch plan.Step {
	case joiner.StepClaim:
		i := *plan.Intent
		i.Lease, i.Revision, i.Left = 1, 1, intentTime
		later.claimed = &i
		if i.Of != nil {
			later.joinRecord = &i
		}
	case joiner.StepRelease:
		later.claimed = nil
	case joiner.StepForget:
		later.joinRecord = nil
	case joiner.StepAdd:
		later.added = h.Policy.PeerURLs
	case joiner.StepRemove:
		later.removed = append(slices.Clip(l.removed), plan.Member.ID)
	}
	return &later
}
