package joiner

import (
	"strings"
	"testing"
)

func TestStatusPrintsRecoverCommand(t *testing.T) {
	urls := []string{"https://db:2379"}
	for _, c := range []struct {
		third Member
		lost  string
	}{
		{Member{ID: 3, Name: "n3"}, "n2,n3"},
		{Member{ID: 3, Name: "n2"}, "2,3"},
		{Member{ID: 3, Name: "a b"}, "3,n2"},
		{Member{ID: 3}, "3,n2"},
		{Member{ID: 3, Name: "n3", Health: Health{Reached: urls[0]}}, ""},
	} {
		members := []Member{{ID: 1, Name: "n1", ClientURLs: urls}, {ID: 2, Name: "n2"}, c.third}
		o := Observation{Contacts: 3, Views: []View{{From: urls[0], ClusterID: 0xc1, Members: members}},
			Disk: Disk{State: DiskData, ClusterID: 0xc1, MemberID: 1, Members: members, Running: true}}
		s, _ := StatusOf(Policy{}, o)
		why, _ := WhyNoStatus(Policy{}, o, s)
		if _, lost, _ := strings.Cut(why.Hint, "elastic-etcd recover --lost="); lost != c.lost {
			t.Errorf("want %q: %s", c.lost, why.Hint)
		}
	}
}

func TestStatusAdvisesToStartOnlyWhatIsStopped(t *testing.T) {
	noName := FailedRequest{Cause: "no such host", Unresolved: true}
	refused := FailedRequest{Cause: "connection refused", Refused: true}
	noRoute := FailedRequest{Cause: "no route to host"}
	for _, c := range []struct {
		failure             FailedRequest
		oneAnswers, stopped bool
		want, not           string
	}{
		{noName, false, false, "getent hosts db2", "start"},
		{noName, true, false, "getent hosts db2", "recover"},
		{noRoute, false, false, "ping -c 3 db2", "start"},
		{noRoute, true, false, "ping -c 3 db2; if most of them are lost for good", "start"},
		{refused, true, false, "ss -ltnp sport = :2379", "start"},
		{refused, true, true, "start its other members", "firewall"},
		{refused, false, false, "start the members", "firewall"},
	} {
		const url = "https://db2:2379"
		o := Observation{Contacts: 2, Failures: []Failure{{URL: url, Error: c.failure.Cause, Request: c.failure, Unreached: c.failure != refused}}}
		if c.oneAnswers {
			db2 := Member{ID: 2, ClientURLs: []string{url}, Health: Health{Refused: c.stopped}}
			o.Views = []View{{From: "https://db1:2379", ClusterID: 0xc1, Named: true, Members: []Member{{ID: 1}, db2}}}
		}
		p := Policy{Endpoints: true}
		s, _ := StatusOf(p, o)
		if why, _ := WhyNoStatus(p, o, s); !strings.Contains(why.Hint, c.want) || strings.Contains(why.Hint, c.not) {
			t.Errorf("%+v: %s", c, why.Hint)
		}
	}
}

func TestStatusSendsNobodyToAHostThatHasLeft(t *testing.T) {
	unreached := func(url string) Failure {
		return Failure{URL: url, Error: "no route", Request: FailedRequest{Cause: "no route"}, Unreached: true}
	}
	o := Observation{Contacts: 2, Failures: []Failure{unreached("https://db2:2380"), unreached("https://former:2380")}}
	o.Disk.Members = []Member{{ID: 2, PeerURLs: []string{"https://db2:2380"}}}

	obstacle, _ := searching{Policy{}, o}.likeliestObstacle(Status{})
	if want := "ping -c 3 db2"; !strings.Contains(obstacle.Check, want) {
		t.Errorf("the advice is %q, want %q", obstacle.Check, want)
	}
}
