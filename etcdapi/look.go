package etcdapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/certfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// Snapshot is the result of one Look, in the types of joiner.Observation.
type Snapshot struct {
	Clusters []joiner.Cluster
	Disputes []joiner.Dispute
	Views    []joiner.View
	Failures []joiner.Failure
	// Recoveries has the marks of recoveries, see needsMark.
	Recoveries []joiner.Recovery
	// Checked and Successors are those of joiner.Discovery.
	Checked, Successors []joiner.ID
	// Contacts counts the addresses that were asked, Named those that the operator
	// gave.
	Contacts, Named int
}

// Where has addresses of possible members, in addition to Config.Endpoints.
type Where struct {
	// Registered are unverified peer URLs. Registrations outlive their hosts.
	Registered []string
	// Peers and Clients are URLs from the operator or from a source that the operator
	// gave.
	Peers, Clients []string
	// OwnClients are client URLs of this host's own etcd. They identify no cluster.
	OwnClients []string
	// Plain makes this and later requests use http URLs although this host has TLS, for a cluster
	// that is moving from http.
	Plain bool
	// Spelled are those URLs that the operator wrote out with their scheme.
	Spelled []string
	// Data is the cluster in this host's data dir, 0 for none. Self is the member of that
	// data. Known are the members of the cluster according to it.
	Data, Self joiner.ID
	Known      []joiner.Member
	// Running reports that an etcd uses that data now. Without it, no server on this host gets
	// the password, unless it is in Config.Endpoints.
	Running bool
	// Restore is the mark of the restore that made the data, if one did.
	Restore joiner.Recovered
	// Restores reports that Data and Self are those of a snapshot, so Self may be on another host.
	Restores bool
	// Resumes reports that the only question is whether etcd may start on this host's data.
	Resumes bool
	// Discovery has the founders of this host's token.
	Discovery joiner.Discovery
	// SuccessionKeys verify that a cluster succeeds the token's. Without them, none is asked.
	SuccessionKeys joiner.SuccessionKeys

	outdated bool // see sourcesOutdated
}

// Look asks all known addresses in parallel:
//
//   - the endpoints of the Config
//   - the URLs in where, and the likely client ports of these peers
//   - the members that any answer lists
//   - the addresses that earlier Looks found
//
// It skips URLs that no member can have. Look takes milliseconds if all members answer. The
// first Look that finds one silent takes about one ProbeTimeout. Its only change to a cluster is one empty
// log entry, which shows whose log follows.
func (a *API) Look(ctx context.Context, where Where) Snapshot {
	if where.Plain {
		a.plain.Store(true)
	}
	a.recordOwn(where)
	l := newProbe(ctx, a, where)
	seen := a.timeProbe(func() {
		l.seed(where)
		l.run()
	})
	a.remember(l, seen)
	a.listen(l)
	answers := l.withKnown(ctx)
	if l.sourcesOutdated(answers[len(l.answers):]) {
		where.outdated = true
		return a.Look(ctx, where)
	}
	s := Snapshot{Clusters: l.clusters(), Disputes: l.disputes, Views: l.views(), Recoveries: l.recoveries(ctx, answers), Contacts: len(l.depths), Named: len(l.named)}
	s.Failures = l.failures(s.Clusters)
	s.addSuccessors(answers)
	a.updateLedgers(l, s.Clusters)
	return s
}

// sourcesOutdated reports whether the sources lead to no cluster, while a member to which only the
// data leads lists this host. The hosts in the sources were replaced then, and the data stands in for
// them. It does not for a removed member, which would give up its data and then find no cluster.
func (l *probe) sourcesOutdated(byData []answer) bool {
	return len(l.beliefs) == 0 && !l.where.outdated && !l.where.Restores && slices.ContainsFunc(byData, func(ans answer) bool {
		_, listed := memberOf(ans.list, l.where.Self)
		return listed && ans.cluster == l.where.Data
	})
}

// updateLedgers records this probe, and adds to each member for how long it has been silent or stalled.
func (a *API) updateLedgers(l *probe, clusters []joiner.Cluster) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range clusters {
		c := &clusters[i]
		if a.ledgers[c.ID] == nil {
			a.ledgers[c.ID] = &joiner.Ledger{}
		}
		e, _ := l.evidenceOn(c.ID)
		a.ledgers[c.ID].Note(joiner.Times{Now: time.Now(), Asked: l.askedAt(c.Members), Matched: e.matched, Read: e.read, Aged: e.silences.aged}, c)
	}
}

func (l *probe) clusters() []joiner.Cluster {
	var list []joiner.Cluster
	for _, b := range l.beliefs {
		list = append(list, l.cluster(b))
	}
	slices.SortFunc(list, func(a, b joiner.Cluster) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

func (l *probe) cluster(b belief) joiner.Cluster {
	best := b.reporters()[0]
	c := joiner.Cluster{
		ID: b.Cluster, From: best.url, API: best.api, Word: b.Word,
		Leader: b.Leader, Term: b.Term, Version: l.clusterVersion(b),
		Members: slices.Clone(b.Members), Named: l.api.isNamed(b.Cluster), NamedAt: l.namedAt(b.Cluster),
	}
	e, _ := l.evidenceOn(c.ID)
	c.Intent, c.PendingJoin, c.Hold, c.NoIntent = e.intent, e.begun, e.hold, e.noIntent
	c.Resized = e.resized
	c.Silences, c.LeaderStarted = e.silences.found, e.silences.leaderStarted
	c.Denied, c.Downgrading = e.denial, e.downgrading
	if e.err != nil {
		c.ProgressUnknown = e.err.Error()
	} else {
		c.Leader, c.Term = e.leader, e.term
	}
	for i := range c.Members {
		l.addFindings(c.ID, &c.Members[i], e)
		c.Members[i].Alarms = e.alarms[c.Members[i].ID]
	}
	l.addConnections(&c, e.connections)
	c.Alarms = b.othersAlarms(e.alarms)
	return c
}

// clusterVersion returns the cluster version that the leader reports. A client port that speaks
// only gRPC does not report it. Then the versions from all other members must agree.
func (l *probe) clusterVersion(b belief) joiner.Version {
	var versions []joiner.Version
	for _, m := range b.Members {
		for _, ans := range l.answers {
			switch {
			case !ans.agreed.Known() || !l.by(ans, b.Cluster, m):
			case m.ID == b.Leader && l.isAt(ans.endpoint, m):
				return ans.agreed
			default:
				versions = append(versions, ans.agreed)
			}
		}
	}
	if len(versions) == 0 || slices.ContainsFunc(versions, func(v joiner.Version) bool { return v != versions[0] }) {
		return joiner.Version{}
	}
	return versions[0]
}

// addFindings adds what is known about one member.
func (l *probe) addFindings(cluster joiner.ID, m *joiner.Member, e evidence) {
	if e.err == nil {
		m.Health.Match, m.Health.Following, m.Health.Receiving = e.match[m.ID], e.following(m.ID), e.receiving[m.ID]
	}
	l.addOwnFindings(cluster, m)
}

// addOwnFindings adds what this host observed of a member itself.
func (l *probe) addOwnFindings(cluster joiner.ID, m *joiner.Member) {
	if ans := l.reached(cluster, *m); ans != nil {
		m.Health.Reached, m.Health.QuorumConfirmed = ans.url, l.proven(cluster, *m)
	} else {
		m.Health.Unclear = l.unclear(*m)
		m.Health.Refused, m.Health.Other = l.refusesAll(cluster, *m)
	}
	for _, ans := range l.answers {
		if l.by(ans, cluster, *m) && ans.server.Known() {
			m.Version, m.AddsWhileDown = ans.server, ans.addsWhileDown
			m.Details = ans.details(m.Details)
		}
	}
}

// refusesAll reports whether all asked addresses of a member refuse connections. If another
// member answers at one of them, other is that address.
func (l *probe) refusesAll(cluster joiner.ID, m joiner.Member) (refused bool, other string) {
	asked := 0
	for _, ans := range l.answers {
		switch {
		case !slices.Contains(endpointsOf(m), ans.endpoint):
			continue
		case ans.cluster == cluster:
			other = ans.url
		case !errors.Is(ans.err, syscall.ECONNREFUSED):
			return false, ""
		}
		asked++
	}
	return asked > 0 && other == "", other
}

// unclear returns the TLS or authentication failure that hides a member.
func (l *probe) unclear(m joiner.Member) string {
	for _, ans := range slices.Concat(l.answers, l.heard) {
		if ans.hidden() && slices.Contains(endpointsOf(m), ans.endpoint) {
			return ans.err.Error()
		}
	}
	return ""
}

func (l *probe) views() []joiner.View {
	var list []joiner.View
	for _, ans := range l.answers {
		if ans.complete() && !l.trusts(ans) && len(ans.list) > 0 {
			list = append(list, joiner.View{From: ans.url, ClusterID: ans.cluster, Named: l.api.isNamed(ans.cluster), Members: l.membersWithFindings(ans), Claims: ans.proven, Verified: ans.port == clientPort && l.api.verifies(ans.endpoint)})
		}
	}
	slices.SortStableFunc(list, func(a, b joiner.View) int { return cmp.Compare(a.From, b.From) })
	return list
}

// membersWithFindings returns the members of one answer, with what this host observed of each.
func (l *probe) membersWithFindings(ans answer) []joiner.Member {
	members := slices.Clone(ans.list)
	for i := range members {
		l.addOwnFindings(ans.cluster, &members[i])
	}
	return members
}

func (l *probe) failures(clusters []joiner.Cluster) []joiner.Failure {
	list := append(l.ignoredGuesses(), l.refusals()...)
	for _, ans := range l.answers {
		if err := overDates(l.failure(ans, clusters), l.api.dates[ans.port]); err != nil {
			f := joiner.Failure{URL: ans.url, Error: err.Error(), Denied: l.denied(ans, err), Of: l.listing(ans.endpoint), For: l.guessedFor(ans.endpoint)}
			noConnection := errors.As(ans.err, new(unconnected))
			f.Hangs, f.Unreached = ans.silent && !noConnection, noConnection && !errors.Is(ans.err, syscall.ECONNREFUSED)
			if failsByAutoTLS(err) {
				f.AutoTLS = string(ans.port)
			}
			if f.Secret = foreignSecret(err); f.Secret != "" {
				f.Error += fmt.Sprintf(": it has the secret %s, which this host does not have", f.Secret)
			}
			f.Dated = f.Denied == joiner.TLSFailed && f.AutoTLS == "" && certfile.OutOfDate(err)
			f.Rotates = f.Denied == joiner.AuthFailed && l.api.rotates(err)
			f.Named = l.known(ans.endpoint) || slices.ContainsFunc(f.Of, l.api.isNamed)
			list = append(list, f)
		}
	}
	slices.SortStableFunc(list, func(a, b joiner.Failure) int { return cmp.Compare(a.URL, b.URL) })
	return list
}

// denied returns why a server denies access. It ignores a guessed port of this host,
// where an unrelated program may run.
func (l *probe) denied(ans answer, err error) joiner.Reason {
	if l.guessedOwn(ans.endpoint) {
		return ""
	}
	return deniedBy(err)
}

func (l *probe) failure(ans answer, clusters []joiner.Cluster) error {
	_, beside := l.guessedPeer(ans.endpoint)
	switch {
	case ans.err != nil && (beside || l.wrongGuess(ans.endpoint)):
		return nil
	case ans.err != nil:
		return ans.err
	case ans.doubt != nil:
		return fmt.Errorf("member %s answers, but %w", ans.member, ans.doubt)
	case ans.notOf != 0:
		return fmt.Errorf("another member of cluster %s answers at this address of member %s", ans.cluster, ans.notOf)
	}
	for _, c := range clusters {
		if ans.cluster != c.ID && slices.ContainsFunc(c.Members, func(m joiner.Member) bool { return slices.Contains(endpointsOf(m), ans.endpoint) }) {
			return fmt.Errorf("the address of a member of cluster %s answers for cluster %s", c.ID, ans.cluster)
		}
	}
	return nil
}
