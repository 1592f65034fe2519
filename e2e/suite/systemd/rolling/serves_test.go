package rolling

import (
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// TestSystemdServes checks that a rolling restart applies a harmful setting to at most one member, if that setting
// leaves raft healthy but disables an endpoint for clients.
func TestSystemdServes(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	hosts := rolloutHosts(f, 3)
	a := hosts[0]
	for _, m := range hosts {
		m.Shell("cp " + systemd.ConfigFile + " /root/good.conf")
	}

	waitAllHealthy(a)
	a.WaitFor("auth", "etcd.service", func() error {
		_, err := a.Try("sh", "-c", `elastic-etcd status -o json | grep '"auth": "on"'`)
		return err
	})

	setOnAll := func(line string) {
		for _, m := range hosts {
			m.Shell("cp /root/good.conf " + systemd.ConfigFile + "; echo " + line + " >>" + systemd.ConfigFile)
		}
	}

	before := etcdRuns(hosts)
	restarted := func() []*machine.Machine {
		now := etcdRuns(hosts)
		return filter.Drop(hosts, func(m *machine.Machine) bool { i := slices.Index(hosts, m); return now[i] == before[i] })
	}

	setOnAll("ETCD_ENABLE_GRPC_GATEWAY=false")
	f.Shell(a, restartAll, "78", "would stop serving the JSON gateway", "--ignore-lost-endpoints")
	if len(restarted()) > 0 {
		t.Fatal("a member has restarted in spite of a certain loss")
	}

	// Only a request shows that the gateway has left the advertised port.
	setOnAll("ETCD_LISTEN_CLIENT_HTTP_URLS=https://0.0.0.0:2383")
	f.Shell(a, restartAll, "78", "does not serve the JSON gateway")
	f.Shell(a, restartAll+" --if-changed", "78", "does not serve the JSON gateway")
	worse := restarted()
	if len(worse) != 1 {
		t.Fatalf("%d members have restarted", len(worse))
	}

	other := hosts[(slices.Index(hosts, worse[0])+1)%len(hosts)]
	f.Shell(other, "elastic-etcd restart", "78", "no other member restarts")
	f.Shell(worse[0], "cp /root/good.conf "+systemd.ConfigFile+"; elastic-etcd restart", "0", "its member is back")

	f.Shell(other, "cp /root/good.conf "+systemd.ConfigFile+"; echo ETCD_ENABLE_GRPC_GATEWAY=false >>"+systemd.ConfigFile+"; elastic-etcd restart --ignore-lost-endpoints", "0")
	f.Shell(a, "elastic-etcd status 2>&1 | grep -c gateway", "1")
	f.Shell(a, `eval "$(elastic-etcd client env)"; etcdctl put /pg/one/config {} && etcdctl put /pg/one/initialize 7`, "0")
	f.Shell(a, "elastic-etcd status 2>&1", "0", "the JSON gateway of "+other.Addr+" does not work")
	f.AwaitFindings(a, "(gateway-dead)")
}
