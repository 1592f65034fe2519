package host

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestStatusExitAdvisesToStartOnlyWhatIsStopped(t *testing.T) {
	const noName, refused, noRoute = "dial tcp: lookup db2: no such host", "connect: connection refused", "connect: no route to host"
	for _, c := range []struct {
		failure             string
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
		o := joiner.Observation{Contacts: 2, Failures: []joiner.Failure{{URL: url, Error: "GET " + url + "/version: " + c.failure, Unreached: c.failure != refused}}}
		if c.oneAnswers {
			db2 := joiner.Member{ID: 2, ClientURLs: []string{url}, Health: joiner.Health{Refused: c.stopped}}
			o.Views = []joiner.View{{From: "https://db1:2379", ClusterID: 0xc1, Named: true, Members: []joiner.Member{{ID: 1}, db2}}}
		}
		p := joiner.Policy{Endpoints: true}
		s, _ := joiner.StatusOf(p, o)
		if text := StatusExit(p, o, s, nil).Error(); !strings.Contains(text, c.want) || strings.Contains(text, c.not) {
			t.Errorf("%+v: %s", c, text)
		}
	}
}
