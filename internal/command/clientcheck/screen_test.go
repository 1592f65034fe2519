package clientcheck

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

func TestScreens(t *testing.T) {
	down := Finding{unreachable, "patroni.yml:4", "https://n2:2379 refuses connections",
		advice.Of("start etcd there")}
	hosts := []Host{{URL: "https://n1:2379"}, {URL: "https://n2:2379", Problem: &down}}

	screentest.Run(t, "testdata/screen.txt", map[string]screen.Drawer{
		"warning": Report{Version: new("4.1.1"), User: "postgres", Hosts: hosts, Warnings: []Finding{down}, Patronictl: Trial{Result: succeeded}},
		"error":   Report{User: "postgres", Hosts: hosts[1:], Problem: &down, Patronictl: Trial{Result: notTried}},
	})
}
