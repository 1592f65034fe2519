package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
)

// The leader keeps its heartbeat interval until it restarts. No report shows that interval here, so only the stored
// settings do.
func TestElectionTimeoutMustSuitTheStoredHeartbeat(t *testing.T) {
	c := newCluster(t, 3)
	slow := clusterconf.Values{clusterconf.HeartbeatInterval: "1000", clusterconf.ElectionTimeout: "10000"}
	c.put(clusterconf.RecordKey, clusterconf.Record{Cluster: c.Cluster.ID, Generation: 1, Values: slow}.Sign(c.keys()))
	fast := clusterconf.Change{clusterconf.HeartbeatInterval: "100", clusterconf.ElectionTimeout: "1000"}
	run := Run{Host: c.Host, Change: fast, Consent: c.consent}

	_, err := run.inSession(t.Context(), c.begin)

	if want := "still has a heartbeat interval of 1000 ms"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("error = %v, want %q", err, want)
	}

	if got := len(c.outcomes); got != 0 {
		t.Errorf("tasks that the hosts have run = %d, want 0", got)
	}

	if got := c.record().Generation; got != 1 {
		t.Errorf("stored generation = %d, want 1", got)
	}
}
