package etcdapi

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/util/certfile"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// resultBuilder converts the findings of a finished poll to joiner's types.
type resultBuilder struct {
	where      Where
	addrs      *addressRules
	cache      *cache
	conns      *conns
	authorizer *authorizer
	targets    *targets
	findings   *findings
}

func (rb *resultBuilder) clusters() []joiner.Cluster {
	var list []joiner.Cluster
	for _, b := range rb.findings.acceptedLists {
		list = append(list, rb.cluster(b))
	}
	slices.SortFunc(list, func(a, b joiner.Cluster) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

func (rb *resultBuilder) cluster(b acceptedList) joiner.Cluster {
	best := b.reporters()[0]
	c := joiner.Cluster{
		ID:        b.Cluster,
		From:      best.url,
		API:       best.api,
		Witnesses: b.Witnesses,
		Leader:    b.Leader,
		Term:      b.Term,
		Version:   rb.findings.clusterVersion(b),
		Members:   slices.Clone(b.Members),
		Named:     rb.cache.isNamed(b.Cluster),
		NamedAt:   rb.countNamedAddresses(b.Cluster),
	}
	e, _ := rb.findings.evidenceOn(c.ID)
	c.Lock = e.membershipLock
	c.PendingJoin = e.joinRecord
	c.RestartLock = e.restartLock
	c.NoLock = e.whyNoLocks
	c.Resized = e.verifiedSize
	c.DownRecords = e.downSince.found
	c.LeaderStarted = e.downSince.leaderStarted
	c.Denied, c.Downgrading = e.denial, e.downgrading
	if e.err != nil {
		c.ProgressUnknown = e.err.Error()
	} else {
		c.Leader, c.Term = e.leader, e.term
	}

	for i := range c.Members {
		rb.addFindings(c.ID, &c.Members[i], e)
		c.Members[i].Alarms = e.alarms[c.Members[i].ID]
	}

	rb.addConnections(&c, e.connections)
	c.Alarms = b.nonMemberAlarms(e.alarms)
	return c
}

func (rb *resultBuilder) addFindings(cluster joiner.ID, m *joiner.Member, e evidence) {
	if e.err == nil {
		m.Health.Match, m.Health.Following, m.Health.Receiving = e.match[m.ID], e.caughtUp(m.ID), e.receiving[m.ID]
	}
	rb.addOwnFindings(cluster, m)
	if e.err == nil && m.Health.Reached == "" {
		m.Health.Stranger = rb.strangerAt(cluster, *m)
	}
}

// addOwnFindings adds what this host has observed directly about a member, as opposed to what the leader
// reports.
func (rb *resultBuilder) addOwnFindings(cluster joiner.ID, m *joiner.Member) {
	if ans := rb.findings.answerFrom(cluster, *m); ans != nil {
		m.Health.Reached, m.Health.QuorumConfirmed = ans.url, rb.findings.quorumConfirmed(cluster, *m)
	} else {
		if err := rb.accessFailure(*m); err != nil {
			m.Health.Unclear, m.Health.TLSReason = err.Error(), tlsReason(err)
		}
		m.Health.Refused, m.Health.Other = rb.refusesAll(cluster, *m)
	}

	for _, ans := range rb.findings.answers {
		if rb.targets.isFrom(ans, cluster, *m) && ans.server.Known() {
			m.Version = ans.server
			m.AddsWhileDown = ans.addsWhileDown
			m.Details = ans.mergeDetails(m.Details)
		}
	}
}

// refusesAll reports whether all asked addresses of a member refuse connections. If a different member of
// the cluster answers at one of them, it returns false and that address.
func (rb *resultBuilder) refusesAll(cluster joiner.ID, m joiner.Member) (refused bool, other string) {
	asked := 0
	for _, ans := range rb.findings.answers {
		switch {
		case !ans.belongsTo(m):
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

// accessFailure returns the TLS or authentication error that keeps this host from observing a member, or
// nil.
func (rb *resultBuilder) accessFailure(m joiner.Member) error {
	for _, ans := range slices.Concat(rb.findings.answers, rb.findings.lateAnswers) {
		if ans.accessDenied() && ans.belongsTo(m) {
			return ans.err
		}
	}
	return nil
}

func (rb *resultBuilder) views() []joiner.View {
	var list []joiner.View
	for _, ans := range rb.findings.answers {
		if ans.isComplete() && !rb.findings.supportsAcceptedList(ans) && len(ans.list) > 0 {
			list = append(list, joiner.View{
				From:      ans.url,
				ClusterID: ans.cluster,
				Named:     rb.cache.isNamed(ans.cluster),
				Members:   rb.membersWithFindings(ans),
				Claims:    ans.quorumConfirmed,
				Verified:  ans.port == clientPort && rb.addrs.verifies(ans.endpoint),
			})
		}
	}

	slices.SortStableFunc(list, func(a, b joiner.View) int { return cmp.Compare(a.From, b.From) })
	return list
}

// membersWithFindings returns the members of one answer, with what this host observed of each.
func (rb *resultBuilder) membersWithFindings(ans answer) []joiner.Member {
	members := slices.Clone(ans.list)
	for i := range members {
		rb.addOwnFindings(ans.cluster, &members[i])
	}
	return members
}

func (rb *resultBuilder) failures(clusters []joiner.Cluster) []joiner.Failure {
	list := append(rb.ignoredGuesses(), rb.targets.plainHTTPFailures()...)
	for _, ans := range rb.findings.answers {
		if err := withValidityHint(rb.failure(ans, clusters), rb.conns.dates[ans.port]); err != nil {
			f := joiner.Failure{
				URL:     ans.url,
				Error:   err.Error(),
				Denied:  rb.reportedDenial(ans, err),
				Of:      rb.clustersListing(ans.endpoint),
				For:     rb.targets.guessOrigin(ans.endpoint),
				Request: failedRequest(ans.err, rb.conns.dates[ans.port]),
			}
			noConnection := errors.As(ans.err, new(connectError))
			f.Hangs = ans.timedOut && !noConnection
			f.Unconfirmed = ans.ranOutOfTime() && f.Denied == ""
			f.Unreached = noConnection && !errors.Is(ans.err, syscall.ECONNREFUSED)
			if failedOnAutoTLS(err) {
				f.AutoTLS = string(ans.port)
			}
			if f.Secret = foreignSecret(err); f.Secret != "" {
				remark := fmt.Sprintf(": it has the secret %s, which this host does not have", f.Secret)
				f.Error += remark
				f.Request.Cause += remark
			}
			f.Dated = f.Denied == joiner.TLSFailed && f.AutoTLS == "" && certfile.OutOfDate(err)
			f.Rotates = f.Denied == joiner.AuthFailed && rb.authorizer.passwordIsRotating(err)
			f.Named = rb.targets.isNamedOrOwn(ans.endpoint) || slices.ContainsFunc(f.Of, rb.cache.isNamed)
			list = append(list, f)
		}
	}

	slices.SortStableFunc(list, func(a, b joiner.Failure) int { return cmp.Compare(a.URL, b.URL) })
	return list
}

// ranOutOfTime reports whether a server had too little time to confirm its member list. That includes a request that
// ended early, because an older one on the same connection timed out and closed it. It also includes a member
// that has more than 5,000 committed entries to apply, which rejects a request at once instead of letting it wait.
func (a answer) ranOutOfTime() bool {
	err := cmp.Or(a.err, a.quorumErr)
	lostConnection := status.Code(err) == codes.Canceled
	hasBacklog := errors.Is(err, rpctypes.ErrTooManyRequests) || errors.Is(err, rpctypes.ErrGRPCRequestTooManyRequests)
	return lostConnection || hasBacklog || (a.slow && a.quorumErr != nil)
}

// reportedDenial returns why a server denies access. It ignores a guessed port of this host,
// where an unrelated program may run.
func (rb *resultBuilder) reportedDenial(ans answer, err error) joiner.Reason {
	if rb.targets.isGuessedOwnPort(ans.endpoint) {
		return ""
	}
	return denialReason(err)
}

func (rb *resultBuilder) failure(ans answer, clusters []joiner.Cluster) error {
	_, isGuessedPeer := rb.targets.peerGuessOrigin(ans.endpoint)
	onlyGuessed := func() bool { return isGuessedPeer || rb.isWrongGuess(ans.endpoint) }
	switch {
	case ans.err != nil && onlyGuessed():
		return nil
	case ans.err != nil:
		return ans.err
	case ans.quorumErr != nil:
		return fmt.Errorf("member %s answers, but %w", ans.member, ans.quorumErr)
	case ans.displacedMember != 0:
		return fmt.Errorf("another member of cluster %s answers at this address of member %s", ans.cluster, ans.displacedMember)
	}

	for _, c := range clusters {
		if ans.cluster != c.ID && slices.ContainsFunc(c.Members, ans.belongsTo) {
			return fmt.Errorf("the address of a member of cluster %s answers for cluster %s", c.ID, ans.cluster)
		}
	}

	return nil
}

// addConnections adds to each member the connections that it reports, and whether this host could connect
// to its peer port. The result for the peer port is used only if a member runs on this host. A host without
// a member may be on a different network, from which peer ports are not meant to be reachable.
//
// etcd has a single flag for both directions of a connection. If a member's peer port is blocked, the flag
// stays off after the inbound direction has failed, although the outbound direction works. So if this host
// has just connected to a peer, that peer counts as connected, whatever the member on this host reports.
func (rb *resultBuilder) addConnections(c *joiner.Cluster, reported connections) {
	runsHere := hasMember(c.Members, rb.where.Self) && rb.where.Running && rb.where.Data == c.ID
	own := reported[rb.where.Self]
	for i := range c.Members {
		m := &c.Members[i]
		m.Connections = reported[m.ID]
		if reported == nil || !runsHere || m.ID == rb.where.Self {
			continue
		}
		answers := rb.peerAnswers(*m)
		m.Health.PeerPortClosed = len(answers) > 0 && !slices.ContainsFunc(answers, func(ans answer) bool { return !ans.foundPortClosed() })
		if own != nil && slices.ContainsFunc(answers, func(ans answer) bool { return rb.targets.isFrom(ans, c.ID, *m) }) {
			own[m.ID] = true
		}
	}
}

func (rb *resultBuilder) peerAnswers(m joiner.Member) []answer {
	ports := parseEndpoints(peerPort, m.PeerURLs)
	return filter.Keep(rb.findings.answers, func(ans answer) bool { return slices.Contains(ports, ans.endpoint) })
}

// countNamedAddresses counts the addresses given by the operator at which a cluster answers,
// directly or at the guessed client port.
func (rb *resultBuilder) countNamedAddresses(cluster joiner.ID) int {
	n := 0
	for c := range rb.targets.named {
		if slices.ContainsFunc(rb.findings.answers, func(ans answer) bool {
			reachedThrough := ans.endpoint == c || slices.Contains(rb.targets.guesses[ans.endpoint], c)
			return ans.cluster == cluster && reachedThrough
		}) {
			n++
		}
	}
	return n
}

// clustersListing returns the clusters that have a member at an address. It uses accepted member lists,
// lists from addresses that the operator gave, lists received over verified TLS, and this host's data.
func (rb *resultBuilder) clustersListing(c endpoint) []joiner.ID {
	var ids []joiner.ID
	for _, ans := range rb.findings.answers {
		credible := rb.findings.supportsAcceptedList(ans) || rb.targets.isFromNamedAddress(ans) || rb.addrs.verifies(ans.endpoint)
		if credible && slices.Contains(ans.listedEndpoints(), c) {
			ids = append(ids, ans.cluster)
		}
	}
	if slices.ContainsFunc(rb.where.Known, func(m joiner.Member) bool { return rb.targets.leadsTo(c, m) }) {
		ids = append(ids, rb.where.Data)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// isWrongGuess reports whether a member list shows that a client port was guessed wrongly: the member from
// whose peer URL it was guessed does not advertise it.
func (rb *resultBuilder) isWrongGuess(c endpoint) bool {
	return !rb.targets.givenOrListed[c] && slices.ContainsFunc(rb.findings.answers, func(other answer) bool {
		return slices.ContainsFunc(other.list, func(m joiner.Member) bool {
			return m.Started() && rb.targets.leadsTo(c, m) && !c.belongsTo(m)
		})
	})
}

// ignoredGuesses returns a failure for each answer of a guessed endpoint that was not used.
func (rb *resultBuilder) ignoredGuesses() []joiner.Failure {
	var list []joiner.Failure
	for _, ans := range rb.findings.unconfirmed {
		if rb.isWrongGuess(ans.endpoint) || len(rb.targets.guesses[ans.endpoint]) == 0 {
			continue
		}
		list = append(list, joiner.Failure{
			URL: ans.url,
			Error: fmt.Sprintf(
				"ignored: an etcd of cluster %s answers, but that cluster has no member at %s (if its client port is not %d, set --client-port)",
				ans.cluster, rb.targets.guesses[ans.endpoint][0].url, rb.addrs.clientPort),
		})
	}

	return list
}

// maxPlainHTTPFailures bounds the reported endpoints that were not asked.
const maxPlainHTTPFailures = 8

func (t *targets) plainHTTPFailures() []joiner.Failure {
	const why = "not asked: plain http does not prove who answers, and this host uses TLS " +
		"(to ask it anyway, add the URL to --endpoints or --initial-cluster)"
	var list []joiner.Failure
	for c := range t.skippedPlainHTTP {
		if _, asked := t.depths[c]; !asked {
			list = append(list, joiner.Failure{URL: c.url, Error: why})
		}
	}
	slices.SortFunc(list, func(a, b joiner.Failure) int { return strings.Compare(a.URL, b.URL) })
	return list[:min(len(list), maxPlainHTTPFailures)]
}

func (s *Snapshot) addSuccessors(answers []answer) {
	for _, ans := range answers {
		if ans.successionChecked && !slices.Contains(s.Checked, ans.cluster) {
			s.Checked = append(s.Checked, ans.cluster)
		}
		if ans.isSuccessor && !slices.Contains(s.Successors, ans.cluster) {
			s.Successors = append(s.Successors, ans.cluster)
		}
	}
	slices.Sort(s.Checked)
	slices.Sort(s.Successors)
}
