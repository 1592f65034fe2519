package e2e

import (
	"context"
	"encoding/base64"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/machine"
)

// TestSystemdAdopt brings a cluster with a static list under elastic-etcd, as
// docs/adopt.md says, while a client writes. The role of Ansible does so on one host.
func TestSystemdAdopt(t *testing.T) {
	f := newFleet(t, "/")
	hosts := f.static(3)
	f.setsFlags(hosts[0])
	_, noAnsible := exec.LookPath("ansible-playbook")
	if noAnsible == nil {
		f.hasRole(hosts[1])
	}
	var urls []string
	for _, h := range hosts {
		h.Boot()
		urls = append(urls, "http://"+h.Addr+":2379")
	}
	for _, h := range hosts {
		waitActive(h)
	}
	load := f.writeOn(hosts)
	for _, h := range hosts {
		if h == hosts[1] && noAnsible == nil {
			f.adoptedByRole(h, strings.Join(urls, ","))
		} else {
			f.adopted(h)
		}
		f.wantHealthy(hosts)
		if log := h.Run("journalctl", "--no-pager", "-u", "etcd.service"); !strings.Contains(log, " and has its data") {
			t.Errorf("elastic-etcd did not start etcd:\n%s", log)
		}
	}
	f.doctorGetsMemory(hosts[0])
	f.givesUp(hosts[2])
	f.wantHealthy(hosts)
	load.end(hosts)
}

// adopted types the commands of docs/adopt.md.
func (f *fleet) adopted(m *machine.Machine) {
	f.Helper()
	started := show(m, "InvocationID")
	shown := page.Pasted(f, "docs/adopt.md", "# elastic-etcd adopt\n")
	shown.Check(f, strings.NewReplacer("10.99.0.2", "10.0.0.1", "10.99.0.3", "10.0.0.2", "10.99.0.4", "10.0.0.3", `"`+m.Name+`"`, `"n3"`).Replace(m.Shell(shown.Commands[0])))
	f.typed(m, "test -e /etc/elastic-etcd", "1", "")
	f.typed(m, "elastic-etcd adopt --yes", "0", "etcd was not restarted")
	f.typed(m, "elastic-etcd adopt | grep system-generators", "1", "") // the undo keeps a generator that was there
	if show(m, "InvocationID") != started {
		f.Errorf("%s: adopt has restarted etcd", m.Name)
	}
	f.follow(m, "docs/adopt.md", "To try it now")
}

// setsFlags makes the unit of a host start etcd with flags, as many playbooks do.
func (f *fleet) setsFlags(m *machine.Machine) {
	f.Helper()
	unit := strings.Replace(etcdUnit, "Environment=ETCD_NAME=%H ETCD_DATA_DIR=/var/lib/etcd/default\n", "", 1)
	m.Write("/etc/systemd/system/etcd.service", strings.Replace(unit, "$DAEMON_ARGS", "--name="+m.Name+" --data-dir=/var/lib/etcd/default", 1), 0o644)
}

// givesUp removes elastic-etcd from an adopted host, whose /etc/default/etcd still has all
// settings.
func (f *fleet) givesUp(m *machine.Machine) {
	f.Helper()
	m.Copy("../packaging/scripts/preremove.sh", "/root/preremove")
	f.follow(m, "docs/removal.md", "2. Delete the configuration")
	f.typed(m, "/root/preremove remove", "0", "")
	m.Shell("rm /usr/bin/elastic-etcd /etc/systemd/system-generators/elastic-etcd-generator")
	m.Reboot()
	waitActive(m)
}

// static creates hosts that found a cluster by a static list in /etc/default/etcd, as
// Debian's package has it.
func (f *fleet) static(n int) (hosts []*machine.Machine) {
	f.Helper()
	var list []string
	for range n {
		m := f.install()
		hosts, list = append(hosts, m), append(list, m.Name+"=http://"+m.Addr+":2380")
	}
	for _, m := range hosts {
		m.Write("/etc/default/etcd", fmt.Sprintf(`ETCD_LISTEN_PEER_URLS="http://%[1]s:2380"
ETCD_LISTEN_CLIENT_URLS="http://%[1]s:2379"
ETCD_INITIAL_ADVERTISE_PEER_URLS="http://%[1]s:2380"
ETCD_ADVERTISE_CLIENT_URLS="http://%[1]s:2379"
ETCD_INITIAL_CLUSTER="%[2]s"
ETCD_INITIAL_CLUSTER_STATE="new"
ETCD_INITIAL_CLUSTER_TOKEN="etcd-cluster"
`, m.Addr, strings.Join(list, ",")), 0o644)
		m.Link("../etcd.service", "/etc/systemd/system/multi-user.target.wants/etcd.service")
	}
	return hosts
}

// writing is a client that writes one number after the other to a cluster.
type writing struct {
	f       *fleet
	stop    context.CancelFunc
	last    chan int
	slowest time.Duration // read it after last
}

func (f *fleet) writeOn(hosts []*machine.Machine) *writing {
	ctx, stop := context.WithCancel(f.Context())
	w := &writing{f: f, stop: stop, last: make(chan int, 1)}
	go func() {
		n := 0
		for start := time.Now(); ctx.Err() == nil && write(ctx, hosts, n+1); start = time.Now() {
			n++
			w.slowest = max(w.slowest, time.Since(start))
		}
		w.last <- n
	}()
	return w
}

// write tries one host after the other, as clients of etcd do.
func write(ctx context.Context, hosts []*machine.Machine, n int) bool {
	value := base64.StdEncoding.EncodeToString([]byte(strconv.Itoa(n)))
	for i := n; ctx.Err() == nil; i++ {
		out, err := post(hosts[i%len(hosts)], "/v3/kv/put", `{"key":"bg==","value":"`+value+`"}`)
		if err == nil && strings.Contains(out, " 200 OK") {
			return true
		}
	}
	return false
}

// end stops the client. The cluster must have its last write.
func (w *writing) end(hosts []*machine.Machine) {
	w.f.Helper()
	w.stop()
	n := <-w.last
	out, err := post(hosts[0], "/v3/kv/range", `{"key":"bg=="}`)
	value := base64.StdEncoding.EncodeToString([]byte(strconv.Itoa(n)))
	next := base64.StdEncoding.EncodeToString([]byte(strconv.Itoa(n + 1))) // not acknowledged when the client stopped
	if err != nil || n < len(hosts) || !strings.Contains(out, `"`+value+`"`) && !strings.Contains(out, `"`+next+`"`) {
		w.f.Errorf("after %d writes: %v: %s", n, err, out)
	}
	w.f.Logf("%d writes, of which the slowest took %s with its retries", n, w.slowest) // an election takes one to three seconds
}
