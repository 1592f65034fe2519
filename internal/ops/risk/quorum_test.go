package risk

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

var (
	noName   = joiner.Failure{Error: "dial tcp: lookup HOST on 127.0.0.1:53: read: connection refused", Unreached: true, Request: joiner.FailedRequest{Unresolved: true}}
	refuses  = joiner.Failure{Error: "connect: connection refused", Request: joiner.FailedRequest{Refused: true}}
	filtered = joiner.Failure{Error: "no complete answer within 2s", Unreached: true}
	hangs    = joiner.Failure{Error: "no complete answer within 2s", Hangs: true}
	proxy502 = joiner.Failure{Error: "502 Bad Gateway"}
	expired  = joiner.Failure{Error: "TLS failure: x509: certificate has expired", Denied: joiner.TLSFailed, Dated: true, Request: joiner.FailedRequest{TLS: true, Dated: true}}
	otherCA  = joiner.Failure{Error: "TLS failure: x509: certificate signed by unknown authority", Denied: joiner.TLSFailed, Request: joiner.FailedRequest{TLS: true, TLSReason: "unknown authority"}}
	noLogin  = joiner.Failure{Error: "user name is empty", Denied: joiner.AuthRequired}
)

// failClients makes the client ports of members fail, while their peer ports answer.
func failClients(f *Facts, how joiner.Failure, ids ...int) {
	for _, id := range ids {
		m := member(f, id)
		failure := how
		failure.URL = m.ClientURLs[0]
		failure.Request.Cause = failure.URL + "/version: " + strings.ReplaceAll(how.Error, "HOST", fmt.Sprint("10.0.0.", id))
		f.Failures = append(f.Failures, failure)
		m.Health.Reached, m.Health.QuorumConfirmed = m.PeerURLs[0], false
		delete(f.HealthSample, m.ID)
	}
}

// failBoth makes both ports of members fail.
func failBoth(f *Facts, how joiner.Failure, ids ...int) {
	for _, id := range ids {
		failClients(f, how, id)
		m, failure := member(f, id), f.Failures[len(f.Failures)-1]
		failure.URL = m.PeerURLs[0]
		f.Failures = append(f.Failures, failure)
		m.Health.Reached, m.Health.Refused = "", how.Error == refuses.Error
		if how.Denied != "" {
			m.Health.Unclear = how.Error
		}
	}
}

// keepLeader makes every member report that it has a leader.
func keepLeader(f *Facts) {
	seenByN1(f, true, 2, 3)
	f.HealthSample[2], f.HealthSample[3] = etcdapi.HealthSample{HasLeader: true}, etcdapi.HealthSample{HasLeader: true}
}

// seenByN1 sets the metrics of n1: whether it has a leader, and to which peers it is connected.
func seenByN1(f *Facts, hasLeader bool, connected ...joiner.ID) {
	v := etcdapi.HealthSample{HasLeader: hasLeader, Peers: map[joiner.ID]etcdapi.PeerHealthSample{}}
	for _, id := range connected {
		v.Peers[id] = etcdapi.PeerHealthSample{Connected: true}
	}
	f.HealthSample[1] = v
}

func withoutProgress(f *Facts) {
	f.Status.Cluster.ProgressUnknown, f.Status.Tolerance = "no answer", -1
}
func withoutQuorum(f *Facts) { withoutProgress(f); f.Status.Quorum = false }

// withoutList leaves only the members in this host's data.
func withoutList(f *Facts, running bool) {
	f.Disk = joiner.Disk{MemberID: 1, Running: running, Members: f.Status.Cluster.Members}
	for i := range f.Disk.Members {
		f.Disk.Members[i].Health = joiner.Health{}
	}
	f.Status = joiner.Status{}
}

// whyNoStatus returns what package diagnosis puts into Facts.NoStatus.
func whyNoStatus(f *Facts) *exit.Error {
	if f.Status.Quorum {
		return nil
	}

	o := joiner.Observation{Disk: f.Disk, Failures: f.Failures, Contacts: len(f.Failures)}
	o.Disk.State, o.Disk.ClusterID, o.Disk.MemberID, o.Disk.Members = joiner.DiskData, 0xa, 1, f.knownMembers()
	if members := f.Status.Cluster.Members; len(members) > 0 {
		o.Disk.Running = true
		o.Views = []joiner.View{{From: members[0].PeerURLs[0], ClusterID: 0xa, Members: members}}
	}

	failed, _ := errors.AsType[*exit.Error](host.RequireQuorum(joiner.Policy{Unit: f.Unit}, o, f.Status))
	return failed
}

func TestWhatThisHostCannotReach(t *testing.T) {
	const denied = "no-access now []; unreachable now [n1]; unreachable now [n2]; unreachable now [n3]"
	const others, all = "unreachable now [n2]; unreachable now [n3]", "unreachable now [n1]; unreachable now [n2]; unreachable now [n3]"
	for name, c := range map[string]struct {
		change func(*Facts)
		want   string
		says   string
		advice string // which of Start, evict and recover the advice mentions
	}{
		"no names, a quorum answers":  {func(f *Facts) { failBoth(f, noName, 2, 3); withoutProgress(f); seenByN1(f, true, 2, 3) }, others, "getent hosts 10.0.0.3", ""},
		"no names, etcd has a leader": {func(f *Facts) { failBoth(f, noName, 2, 3); withoutQuorum(f); seenByN1(f, true, 2, 3) }, others, "does not resolve", ""},
		"no names, no leader":         {func(f *Facts) { failBoth(f, noName, 2, 3); withoutQuorum(f); seenByN1(f, false) }, "no-quorum now [n2 n3]", "getent", ""},
		"no names, and one is lost": {func(f *Facts) { failBoth(f, noName, 2, 3); withoutQuorum(f); seenByN1(f, true, 2) },
			"unreachable now [n2]; member-down now [n3]", "getent", "evict"},
		"no names, own etcd stopped": {func(f *Facts) { failBoth(f, refuses, 1); failBoth(f, noName, 2, 3); withoutList(f, false) },
			others + "; member-down now [n1]", "getent", "Start"},
		"rejected here, etcd has a leader": {func(f *Facts) { failBoth(f, refuses, 2, 3); withoutQuorum(f); seenByN1(f, true, 2, 3) }, others, "firewall", ""},

		"all expired": {func(f *Facts) { failBoth(f, expired, 1, 2, 3); withoutList(f, true) }, all, "on 10.0.0.2 and on this host, run: elastic-etcd maintain", ""},
		"own client port is a guess": {func(f *Facts) {
			failBoth(f, expired, 1, 2, 3)
			withoutList(f, true)
			f.Failures[0].Denied, f.Failures[0].Dated = "", false
		}, all, "on 10.0.0.1 and on this host", ""},
		"no login, and a closed port": {func(f *Facts) { failClients(f, noLogin, 1, 2); failClients(f, refuses, 3); withoutList(f, true) }, denied, "", ""},
		"one expired, own CA":         {func(f *Facts) { failBoth(f, expired, 2); f.HasSecret = false }, "unreachable soon [n2]", "openssl s_client -connect 10.0.0.2:2379", ""},
		"expired, and lost":           {func(f *Facts) { stop(f, 2); failBoth(f, expired, 2) }, "member-down now [n2]", "elastic-etcd maintain", ""},
		"another CA":                  {func(f *Facts) { failBoth(f, otherCA, 1, 2, 3); withoutList(f, true) }, denied, "unknown authority", ""},
		"no login":                    {func(f *Facts) { failClients(f, noLogin, 1, 2, 3); withoutList(f, true) }, denied, "requires a login", ""},

		"one client port refuses":   {func(f *Facts) { failClients(f, refuses, 2) }, "unreachable soon [n2]", "ss -ltnp sport = :2379", ""},
		"one is filtered":           {func(f *Facts) { failBoth(f, filtered, 2) }, "unreachable soon [n2]", "ping -c 3 10.0.0.2", ""},
		"a proxy":                   {func(f *Facts) { failClients(f, proxy502, 2) }, "unreachable soon [n2]", "proxy", ""},
		"all client ports refuse":   {func(f *Facts) { failClients(f, refuses, 1, 2, 3); withoutQuorum(f) }, all, "", ""},
		"all client ports filtered": {func(f *Facts) { failClients(f, filtered, 1, 2, 3); withoutQuorum(f) }, all, "", ""},
		"the leader's is filtered":  {func(f *Facts) { failClients(f, filtered, 2); withoutProgress(f); f.Status.Cluster.Leader = 2 }, "unreachable soon [n2]", "", ""},

		"one is stopped": {func(f *Facts) { stop(f, 2); failBoth(f, refuses, 2) }, "member-down now [n2]", "Start etcd on n2: systemctl start etcd.service - If", "Start evict"},
		"the data is damaged here": {func(f *Facts) {
			stop(f, 1)
			failBoth(f, refuses, 1)
			f.Disk = joiner.Disk{State: joiner.DiskDamaged, MemberID: 1}
		}, "member-down now [n1]", "elastic-etcd repair --yes --members=1", ""},
		"one keeps crashing": {func(f *Facts) { stop(f, 2); failBoth(f, refuses, 2); f.Crashing = []joiner.ID{2} },
			"member-down now [n2]", "On n2 (10.0.0.2), etcd keeps exiting or fails to start. To see why, run there: journalctl -n 50 -u etcd.service", ""},
		"systemd retries here": {func(f *Facts) {
			stop(f, 1)
			failBoth(f, refuses, 1)
			f.Units[f.Unit] = generator.State{Active: "activating", Sub: "auto-restart"}
		}, "member-down now [n1]", "journalctl", ""},
		"stopped, and crashing": {func(f *Facts) {
			failBoth(f, refuses, 2, 3)
			withoutQuorum(f)
			seenByN1(f, false)
			f.Crashing = []joiner.ID{3}
		}, "no-quorum now [n2 n3]", "On n3 (10.0.0.3), etcd keeps exiting or fails to start. To see why, run there: journalctl -n 50 -u etcd.service - Start etcd on n2", "Start recover"},
		"one is off": {func(f *Facts) { stop(f, 2); failBoth(f, filtered, 2) }, "member-down now [n2]", "If the host of n2 is gone for good", "Start evict"},
		"one is off after power cuts": {func(f *Facts) { stop(f, 2); failBoth(f, filtered, 2); f.Crashing = []joiner.ID{2} },
			"member-down now [n2]", "If the host of n2 is gone for good", "Start evict"},
		"two are stopped":       {func(f *Facts) { failBoth(f, refuses, 2, 3); withoutQuorum(f); seenByN1(f, false) }, "no-quorum now [n2 n3]", "Start etcd on n2 and n3: systemctl start --no-block etcd.service", "Start recover"},
		"two are off":           {func(f *Facts) { failBoth(f, filtered, 2, 3); withoutQuorum(f); seenByN1(f, false) }, "no-quorum now [n2 n3]", "ping", "Start recover"},
		"all are stopped":       {func(f *Facts) { failBoth(f, refuses, 1, 2, 3); withoutList(f, false) }, "no-quorum now []", "Start etcd on this host", "Start recover"},
		"no address was asked":  {func(f *Facts) { withoutList(f, false); f.HealthSample = nil }, "no-quorum now []", "", ""},
		"two are paused":        {func(f *Facts) { failBoth(f, hangs, 2, 3); withoutQuorum(f); seenByN1(f, false, 2, 3) }, "no-quorum now [n2 n3]", "hangs", "Start recover"},
		"all are silent":        {func(f *Facts) { failBoth(f, hangs, 1); failBoth(f, filtered, 2, 3); withoutList(f, true) }, "no-quorum now []", "ping", "Start recover"},
		"all wait for a quorum": {func(f *Facts) { failClients(f, hangs, 1, 2, 3); withoutQuorum(f) }, "no-quorum now []", "elastic-etcd status", ""},
		"all disks stall":       {func(f *Facts) { withoutQuorum(f); keepLeader(f) }, "no-quorum now []", "", ""},
	} {
		f := healthy(3)
		c.change(f)
		f.NoStatus = whyNoStatus(f)
		var got, advice []string
		var texts, remedies string
		for _, r := range quorum(*f) {
			got = append(got, fmt.Sprint(r.Code, " ", r.Urgency, " ", r.Members))
			texts, remedies = texts+r.Text+"\n", remedies+r.Advice().String()+"\n"
		}
		for _, word := range []string{"Start", "evict", "recover"} {
			if strings.Contains(remedies, word) {
				advice = append(advice, word)
			}
		}
		isSure := name == "two are stopped" || name == "all are stopped" || name == "stopped, and crashing"
		if f.QuorumLost() != isSure {
			t.Errorf("%s: the loss of the quorum is certain: %t", name, !isSure)
		}
		if strings.Join(got, "; ") != c.want || strings.Join(advice, " ") != c.advice || !strings.Contains(texts+remedies, c.says) {
			t.Errorf("%s: got %q, want %q with %q and the advice %q in:\n%s%s", name, got, c.want, c.says, c.advice, texts, remedies)
		}
	}
}
