package systemd

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
)

// AwaitFindings waits until doctor exits with status 3 or 4 and its output contains all parts. A single run proves
// nothing on a busy machine, because doctor omits what it cannot read within five seconds.
func (f *Fleet) AwaitFindings(m *machine.Machine, parts ...string) {
	f.Helper()
	m.WaitFor(fmt.Sprintf("doctor to report %q", parts), "elastic-etcd-maintain.service", func() error {
		out, err := m.Try("sh", "-c", "elastic-etcd doctor; test $? = 3 -o $? = 4")
		if err == nil && slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(out, part) }) {
			return fmt.Errorf("not in %s", out)
		}
		return err
	})
}

// BeginHeldShutdown shuts a machine down, and waits until elastic-etcd-hold.service delays that to protect the quorum.
func BeginHeldShutdown(m *machine.Machine) {
	m.Run("systemctl", "poweroff", "--no-block")
	m.WaitFor("a shutdown that waits", "elastic-etcd-hold.service", func() error {
		log, err := m.Try("journalctl", "--no-pager", "-u", "elastic-etcd-hold.service")
		if err == nil && !strings.Contains(log, "reason=quorum-at-risk") {
			err = errors.New("it does not wait")
		}
		return err
	})
}

// ClusterStatus is the part of the output of "status -o json" that the tests check.
type ClusterStatus struct {
	Voters, Healthy int
	Members         []struct{ Name, Role string }
}

// Status waits until "elastic-etcd status" prints a result on the machine, and returns it.
func (f *Fleet) Status(m *machine.Machine) ClusterStatus {
	f.Helper()
	var s ClusterStatus
	m.WaitFor("the cluster to answer", "etcd.service", func() error {
		out, _ := m.Try("sh", "-c", "elastic-etcd status -o json -endpoints=http://"+m.Addr+":2379 2>/dev/null")
		return json.Unmarshal([]byte(out), &s)
	})
	return s
}

// WantHealthy checks that exactly these hosts are members, and waits until all are healthy voters.
func (f *Fleet) WantHealthy(hosts []*machine.Machine) {
	f.Helper()
	f.WantMembers(hosts[0], hosts...)
	hosts[0].WaitFor("a healthy cluster", "etcd.service", func() error {
		if s := f.Status(hosts[0]); s.Voters != len(hosts) || s.Healthy != len(hosts) {
			return fmt.Errorf("%d of %d voters are healthy", s.Healthy, s.Voters)
		}
		return nil
	})
}

// WriteKey writes a fixed key and value through etcd's JSON gateway, which expects base64.
func (f *Fleet) WriteKey(m *machine.Machine) {
	f.Helper()
	if out, err := PostToGateway(m, "/v3/kv/put", `{"key":"a2V5","value":"dmFsdWU="}`); err != nil || !strings.Contains(out, " 200 OK") {
		f.Fatalf("%v: %s", err, out)
	}
}

// WantKey checks that the key from WriteKey still has its value.
func (f *Fleet) WantKey(m *machine.Machine) {
	f.Helper()
	if out, err := PostToGateway(m, "/v3/kv/range", `{"key":"a2V5"}`); err != nil || !strings.Contains(out, `"value":"dmFsdWU="`) {
		f.Fatalf("the key is lost: %v: %s", err, out)
	}
}
