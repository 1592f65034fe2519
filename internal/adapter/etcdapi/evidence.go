package etcdapi

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/joiner"
)

// evidence is what a poll learns about a cluster after it has accepted its member list: above all, which
// members have replicated the newest entry. If that is unknown, err has the reason.
type evidence struct {
	progress
	matchedAt   map[joiner.ID]time.Time // when the leader first reported each member's current match index
	reportedAt  time.Time               // when the leader last reported the progress
	targetIndex uint64                  // the index that a member must have reached to be caught up
	err         error
	linearizableReads

	alarms map[joiner.ID][]string
	locks
	denial    *joiner.Barred
	downSince downSinceRecords

	connections connections
}

// evidenceReader sends the requests that make up the evidence.
type evidenceReader struct {
	thorough   bool
	addrs      *addressRules
	conns      *conns
	authorizer *authorizer
	metrics    *metricsReader
	locks      *lockStore
	downSince  *downSinceStore
	progress   *progressReader
}

// gather collects the evidence on a cluster, such as which members are caught up and which host holds the
// membership lock. The parameter extraURLs lists additional URLs at which to ask for the leader's progress.
func (er *evidenceReader) gather(ctx context.Context, b acceptedList, extraURLs []string) evidence {
	storedLocks := async(func() locks {
		read := er.locks.readLocks(ctx, b.reporters())
		er.checkRestartLock(ctx, b, read.restartLock)
		return read
	})

	denial := async(func() *joiner.Barred { return er.authorizer.checkAuthorized(ctx, b.reporters()) })
	downSince := async(func() downSinceRecords { return er.downSince.readDownSince(ctx, b) })
	reads := async(func() linearizableReads { return er.readLinearizable(ctx, b, er.thorough) })
	connected := async(func() connections { return er.readConnections(ctx, b.Members) })
	alarms, err := er.alarms(ctx, b)
	e := evidence{err: err}
	if err == nil {
		e = er.progress.awaitCatchUp(ctx, b, extraURLs)
	}

	e.alarms = alarms
	e.locks, e.denial, e.downSince, e.linearizableReads, e.connections = storedLocks(), denial(), downSince(), reads(), connected()
	if e.err != nil && !er.thorough { // without the leader's report, this shows which members are part of the quorum
		e.linearizableReads = er.readLinearizable(ctx, b, true)
	}

	if lockDenial := er.authorizer.accessDenial(e.locks.err); lockDenial != nil { // this can also happen to a user that was authorized earlier
		e.denial = lockDenial
		lockDenial.Lock = true
	}

	return e
}

// etcd passes a request for its alarms through the raft log, as an entry that changes nothing. A poll uses
// that entry to see which members replicate the log. It normally asks only one server, and so creates only
// one entry, because each entry costs every member a disk write.

// needsLogEntry reports whether this server must be asked for the alarms before its member list counts as
// confirmed by a quorum. From etcd 3.5 on, it is enough to ask the leader. An older server returns its
// local member list, which is known to be current only after it has applied a new entry, so every server
// before 3.5 is asked.
func (a answer) needsLogEntry() bool {
	isLeaderInFullQuery := a.member == a.leader && !a.listOnly
	return isLeaderInFullQuery || !hasLinearizableMemberList(a.server)
}

type alarmResult struct {
	*clientv3.AlarmResponse
	err error
}

func (c v3Client) readAlarms(ctx context.Context) alarmResult {
	res, err := c.AlarmList(ctx)
	return alarmResult{res, err}
}

// addTo stores the alarms in the server's answer, or returns why the request failed.
func (a alarmResult) addTo(ctx context.Context, ans *answer) error {
	switch {
	case denialReason(a.err) != "":
		return a.err
	case a.err != nil:
		return fmt.Errorf("no quorum: %w", cause(ctx, a.err))
	}

	ans.alarms = map[joiner.ID][]string{}
	for _, r := range a.Alarms {
		id := joiner.ID(r.MemberID)
		kind := r.Alarm.String()
		if id == joiner.RecoveryAlarm {
			kind = joiner.AlarmRecovery
		}
		ans.alarms[id] = append(ans.alarms[id], kind)
	}

	return nil
}

// alarms returns the alarms on which all reporters (see acceptedList.reporters) agree. If the leader did not
// answer, the reporters may not have been asked for alarms yet, so they are asked now.
func (er *evidenceReader) alarms(ctx context.Context, b acceptedList) (map[joiner.ID][]string, error) {
	ctx, cancel := er.conns.withProbeTimeout(ctx)
	defer cancel()
	var each []map[joiner.ID][]string
	for _, ans := range b.reporters() {
		if ans.api == "v3" && ans.alarms == nil {
			if err := er.listAlarmsAt(ctx, &ans); err != nil {
				return nil, err
			}
		}
		each = append(each, ans.alarms)
	}
	return commonAlarms(each), nil
}

func (er *evidenceReader) listAlarmsAt(ctx context.Context, ans *answer) error {
	c, err := er.conns.grpc.get(ans.url)
	if err != nil {
		return fmt.Errorf("dial %s: %w", ans.url, err)
	}
	return c.readAlarms(ctx).addTo(ctx, ans)
}

// commonAlarms returns the alarms that are in all lists.
func commonAlarms(each []map[joiner.ID][]string) map[joiner.ID][]string {
	all := map[joiner.ID][]string{}
	for id, kinds := range each[0] {
		for _, kind := range kinds {
			if !slices.ContainsFunc(each, func(l map[joiner.ID][]string) bool { return !slices.Contains(l[id], kind) }) {
				all[id] = append(all[id], kind)
			}
		}
	}
	return all
}

// nonMemberAlarms returns the alarms that were raised for IDs that are not in the member list.
func (l acceptedList) nonMemberAlarms(alarms map[joiner.ID][]string) []string {
	var kinds []string
	for id, raised := range alarms {
		if !hasMember(l.Members, id) {
			kinds = append(kinds, raised...)
		}
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

type linearizableReads struct {
	// quorumConfirmed has the members that answered, which proves that they are part of a working quorum.
	quorumConfirmed map[joiner.ID]bool
	// downgrading reports whether the cluster is being downgraded.
	downgrading bool
}

// readLinearizable makes the members, including learners, do a linearizable read. It asks their peer ports
// whether a downgrade is enabled, which etcd 3.5 and later answer with such a read (etcdserver/server.go,
// downgradeEnabledHandler). Whether a downgrade is in progress is taken from the leader's answer or, if the
// leader does not answer, from any member that says so. It normally returns as soon as the leader has
// answered. With waitForAll, it waits for every member, to find out which members are part of the quorum.
func (er *evidenceReader) readLinearizable(ctx context.Context, b acceptedList, waitForAll bool) linearizableReads {
	ctx, cancel := er.conns.withProbeTimeout(ctx)
	defer cancel()
	type result struct {
		by      memberPeerPort
		enabled bool
		err     error
	}
	l := linearizableReads{quorumConfirmed: map[joiner.ID]bool{}}
	var byLeader *bool
	if v := b.reporters()[0].server; v.Known() && !hasLinearizableMemberList(v) {
		return l
	}

	for s := range askAll(ctx, peerPortsOf(b.Members), func(ctx context.Context, p memberPeerPort) result {
		enabled, err := er.downgradeEnabled(ctx, p.endpoint, b.Cluster)
		return result{p, enabled, err}
	}) {
		if s.err != nil {
			continue
		}
		if !er.addrs.refusesPlain(s.by.endpoint) {
			l.quorumConfirmed[s.by.id] = true
		}
		if s.by.id == b.Leader {
			byLeader = &s.enabled
		}
		l.downgrading = l.downgrading || s.enabled
		if !waitForAll && byLeader != nil {
			break
		}
	}

	if byLeader != nil {
		l.downgrading = *byLeader
	}

	return l
}

type memberPeerPort struct {
	endpoint
	id joiner.ID
}

// peerPortsOf returns the peer ports of all started members.
func peerPortsOf(list []joiner.Member) []memberPeerPort {
	var ports []memberPeerPort
	for _, m := range list {
		for _, c := range parseEndpoints(peerPort, m.PeerURLs) {
			if m.Started() {
				ports = append(ports, memberPeerPort{c, m.ID})
			}
		}
	}
	return ports
}

func (er *evidenceReader) downgradeEnabled(ctx context.Context, peer endpoint, cluster joiner.ID) (bool, error) {
	where := peer.url + "/downgrade/enabled"
	r, err := get(ctx, er.conns.peer, where)
	if err != nil {
		return false, err
	}

	id, err := clusterOf(r)
	body := strings.TrimSpace(string(r.body))
	switch {
	case err != nil:
		return false, fmt.Errorf("GET %s: %w", where, err)
	case id != cluster:
		return false, fmt.Errorf("GET %s: it belongs to cluster %s", where, id)
	case body != "true" && body != "false":
		return false, fmt.Errorf("GET %s: %.20q is neither true nor false", where, body)
	}

	return body == "true", nil
}

// connections has, for each member whose /metrics could be read, the peers that it is connected to. See
// joiner.Member.Connections.
type connections map[joiner.ID]map[joiner.ID]bool

// readConnections asks each member which peers it is connected to. It does so only in a thorough poll,
// because only the commands that may stop or remove a voter need this, and they all set Config.Thorough.
func (er *evidenceReader) readConnections(ctx context.Context, members []joiner.Member) connections {
	if !er.thorough || len(members) < 2 {
		return nil
	}

	type report struct {
		by    joiner.ID
		peers map[joiner.ID]PeerHealthSample
	}
	all := connections{}
	for r := range askAll(ctx, members, func(ctx context.Context, m joiner.Member) report {
		v, _ := er.metrics.vitals(ctx, m) // without an answer, the connections are unknown
		return report{m.ID, v.Peers}
	}) {
		all[r.by] = connectionsOf(r.by, r.peers, members)
	}

	return all
}

// connectionsOf returns which members are connected to the member reporter, according to its metrics. It
// returns nil if that etcd has never been connected to any member, or is too old to report connections.
// Otherwise, a member that is missing from its metrics has never been connected.
func connectionsOf(reporter joiner.ID, peers map[joiner.ID]PeerHealthSample, members []joiner.Member) map[joiner.ID]bool {
	connected := map[joiner.ID]bool{}
	everConnected := false
	for _, m := range members {
		if p := peers[m.ID]; m.ID != reporter {
			connected[m.ID] = p.Connected
			everConnected = everConnected || p.Connected || p.Disconnects > 0
		}
	}
	if !everConnected {
		return nil
	}
	return connected
}
