package host

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// sourcesGrace is how long a host with data waits for its sources before it probes the members
// recorded in that data.
const sourcesGrace = 300 * time.Millisecond

// sourceAnswers holds the results of all sources.
type sourceAnswers struct {
	discovery joiner.Discovery
	hints     []joiner.Hint
}

// querySources queries the discovery service and the other sources. It stops waiting for them if
// the members recorded in the data confirm that this host is a member, so that a discovery
// service that hangs does not delay a restart.
func (sc *Scanner) querySources(ctx context.Context, d joiner.Disk) (joiner.Discovery, []joiner.Hint) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	atStart := d
	if sc.settings.Rejoins {
		atStart = joiner.Disk{State: joiner.DiskFresh}
	}

	sources := sc.api.Sources
	if sc.settings.Policy.UsesInitialMembers(atStart) {
		sources.Bootstrapping = sc.settings.Sources.InitialList
	}

	answers := make(chan sourceAnswers, 1)
	go func() {
		var s sourceAnswers
		s.discovery, s.hints = sources.Look(ctx)
		answers <- s
	}()

	select {
	case s := <-answers:
		return s.discovery, s.hints
	case <-time.After(sourcesGrace):
	}

	if d.State == joiner.DiskData && sc.isConfirmedMember(ctx, d) {
		cancel()
	}

	s := <-answers
	return s.discovery, s.hints
}

// isConfirmedMember reports whether the cluster recorded in the data lists this host as a
// member.
func (sc *Scanner) isConfirmedMember(ctx context.Context, d joiner.Disk) bool {
	seen := sc.api.Probes.Look(ctx, etcdapi.Where{Data: d.ClusterID, Self: d.MemberID, Known: d.Members, Running: d.Running, Resumes: sc.host.options.Starts})
	return joiner.Observation{Disk: d, Clusters: seen.Clusters}.IsMember()
}

// hintWarning returns the error of a source that only supplies addresses to try, or "".
func hintWarning(hint joiner.Hint) string {
	if hint.Error == "" {
		return ""
	}
	return joiner.SourceName(hint.Source) + ": " + hint.Error
}

// MaxProbed bounds the number of registrations, and of their URLs, that one observation probes. Anyone who knows the
// token can write as many registrations as the service accepts.
const MaxProbed = 64

// Where returns the addresses at which members may be found. The parameter round counts the caller's earlier probes. If
// there are too many registrations, it determines which of them are probed. Addresses that the administrator wrote, in
// a list or a hint, are probed even over plain HTTP.
func Where(d joiner.Discovery, hints []joiner.Hint, round int) (at etcdapi.Where) {
	at.Discovery = d
	d.Entries = slices.Concat(d.Entries, d.Unconfirmed)
	at.Peers, at.Clients = hintURLs(hints)
	if d.Kind == joiner.KindStatic {
		at.Spelled = slices.Concat(peerURLs(d.Entries)...)
	}

	for _, hint := range hints {
		if hint.Spelled {
			at.Spelled = append(at.Spelled, hint.PeerURLs...)
		}
	}

	if d.Listed() {
		at.Peers = append(at.Peers, slices.Concat(peerURLs(d.Entries)...)...)
	} else {
		at.Registered = roundRobin(peerURLs(selectEntries(d, round)), MaxProbed)
	}

	return at
}

// selectEntries returns the registrations to probe. If there are too many, every round takes the initial members and
// the latest registrations, and rotates through the rest.
func selectEntries(d joiner.Discovery, round int) []joiner.Entry {
	if len(d.Entries) <= MaxProbed {
		return d.Entries
	}
	n := min(max(d.Size, 0), MaxProbed/2)
	initial, others := d.Entries[:n], d.Entries[n:]
	batch := (MaxProbed - n) / 2
	latest, others := others[len(others)-batch:], others[:len(others)-batch]
	from := round * batch % len(others)
	return slices.Concat(initial, latest, others[from:min(from+batch, len(others))])
}

// peerURLs returns the peer URLs of each valid registration.
func peerURLs(entries []joiner.Entry) (all [][]string) {
	for _, e := range entries {
		if p, err := e.Peer(); err == nil {
			all = append(all, p.URLs)
		}
	}
	return all
}

// roundRobin returns the first URL of every host, then the second ones, and so on up to limit, so
// that a host with many URLs cannot crowd out the others.
func roundRobin(all [][]string, limit int) (urls []string) {
	for i, more := 0, true; more && len(urls) < limit; i++ {
		more = false
		for _, ofHost := range all {
			if i < len(ofHost) {
				urls = append(urls, ofHost[i])
				more = true
			}
		}
	}
	return urls[:min(len(urls), limit)]
}

// hintURLs returns the addresses that the hints supply. Their number is limited, because an
// attacker who controls a source could otherwise make this host contact any number of servers.
func hintURLs(hints []joiner.Hint) (peerURLs, clientURLs []string) {
	for _, hint := range hints {
		peerURLs = append(peerURLs, hint.PeerURLs[:min(len(hint.PeerURLs), MaxProbed)]...)
		clientURLs = append(clientURLs, hint.ClientURLs[:min(len(hint.ClientURLs), MaxProbed)]...)
	}
	return peerURLs, clientURLs
}
