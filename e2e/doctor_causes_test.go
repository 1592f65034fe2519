package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/netns"
)

// TestDoctorCauses does harm to one member of three while a client writes, and asks doctor on another. It plays
// the usual way to each cause on one release, and with ELASTIC_ETCD_ALL_VERSIONS all ways on all. With
// ELASTIC_ETCD_RECORD=DIR it saves what the hosts have seen, as cases for internal/incident/testdata.
//
// It does not run beside other tests, whose load would be a cause of its own.
func TestDoctorCauses(t *testing.T) {
	netns.Need(t)
	for _, w := range harms {
		for _, role := range []string{"leader", "follower"} {
			name := w.cause + "_" + w.name + "_" + role
			if w.rare && !etcds.All() {
				continue
			}
			for _, version := range etcds.Some(name, etcds.Since("3.4")...) {
				t.Run(name+"_"+version, func(t *testing.T) {
					if w.needs != nil {
						w.needs(t)
					}
					p := newPatient(t, version, role == "leader", w)
					p.maintainAll()
					began := time.Now()
					w.do(p)
					p.maintainAll()
					p.record(name+"_"+version, w)
					p.wantDiagnosis(w, began)
				})
			}
		}
	}
}

// patient is a cluster of three with one victim. The doctor is on the witness.
type patient struct {
	*site
	net                    *cluster.Net
	hosts                  []*cluster.Host
	victim, other, witness *cluster.Host // other leads if the victim does not
	group                  cluster.Cgroup
}

func newPatient(t *testing.T, version string, leads bool, w harm) *patient {
	s, n := newNetSite(t, 3)
	hosts := s.lab.Hosts(3, version)
	p := &patient{site: s, net: n, hosts: hosts, victim: hosts[0], other: hosts[1], witness: hosts[2]}
	for _, h := range hosts {
		var flags []string
		if h == p.victim && w.realDisk {
			n.Disk(h)
		} else {
			n.MemoryDisk(h)
		}
		if h == p.victim {
			flags = w.flags
		}
		h.Start(slices.Concat(h.IdentityFlags(), flags, []string{"--initial-cluster=" + cluster.InitialCluster(hosts...)})...)
	}
	s.lab.WaitHealthy(3, hosts...)
	if w.controller != "" {
		p.group = p.victim.Confine(w.controller)
	}
	if leads {
		p.lead(p.victim)
	} else {
		p.lead(p.other)
	}
	go writeSteadily(t.Context(), p.witness.Client())
	return p
}

func (p *patient) lead(h *cluster.Host) {
	own, _ := h.Membership().Of(h)
	leader := p.lab.WaitLeader(p.hosts...).Client()
	p.lab.WaitFor("the leadership of "+h.Name, func(ctx context.Context) error {
		_, err := leader.MoveLeader(ctx, own.ID)
		return err
	})
	p.lab.WaitHealthy(3, p.hosts...)
}

func writeSteadily(ctx context.Context, client *clientv3.Client) {
	for tick := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-tick {
		limited, cancel := context.WithTimeout(ctx, time.Second)
		_, _ = client.Put(limited, "key", "value") // it fails during the harm
		cancel()
	}
}

// maintainAll is one round of the timers, the witness's first: it must not depend on their order. Other chores
// may fail while a member is down.
func (p *patient) maintainAll() {
	for _, h := range slices.Backward(p.hosts) {
		h.Elastic("maintain", "--hashes=no", "--defrag=no")
	}
}

type diagnosis struct {
	Time          time.Time
	Member, Cause string
	Peers         []string
}

func (p *patient) wantDiagnosis(w harm, began time.Time) {
	r := p.witness.Elastic("doctor", "-o", "json")
	var report struct{ Incidents, Upkeep []diagnosis }
	if err := json.Unmarshal([]byte(r.Stdout), &report); err != nil {
		p.Fatalf("%v: %s", err, r)
	}
	found := false
	for _, d := range slices.Concat(report.Incidents, report.Upkeep) {
		named := append(d.Peers, d.Member)
		slices.Sort(named)
		right := d.Cause == w.cause && slices.Equal(named, p.culprits(w))
		found = found || right && d.Time.Sub(began).Abs() < time.Minute
		if !right && d.Cause != "unknown" { // a busy machine has elections of its own
			p.Errorf("a wrong story: %+v", d)
		}
	}
	if !found && !w.undecided {
		p.Errorf("want %s on %s at %s", w.cause, p.culprits(w), began.Format(time.TimeOnly))
	}
	if p.Failed() {
		p.Logf("%s\nwhat the hosts have seen:\n%s", r, p.seen())
	}
}

func (p *patient) culprits(w harm) (names []string) {
	for _, h := range p.hosts[:1+w.peers] {
		names = append(names, h.Name)
	}
	return names
}

// seen returns the spans that doctor has on the witness.
func (p *patient) seen() string {
	shared, err := p.witness.Client().Get(p.Context(), "_elastic-etcd/incidents/", clientv3.WithPrefix(), clientv3.WithSerializable())
	if err != nil {
		p.Fatal(err)
	}
	var spans []string
	for _, kv := range shared.Kvs {
		spans = append(spans, string(kv.Value))
	}
	var own struct{ Quiet, Unsent []json.RawMessage }
	state, _ := os.ReadFile(filepath.Join(p.witness.Dir(), "history", "vitals", "state.json"))
	if err := json.Unmarshal(state, &own); err != nil {
		p.Fatal(err)
	}
	for _, span := range slices.Concat(own.Quiet, own.Unsent) {
		spans = append(spans, string(span))
	}
	return strings.Join(spans, "\n")
}

func (p *patient) record(name string, w harm) {
	if dir := os.Getenv("ELASTIC_ETCD_RECORD"); dir != "" {
		truth := fmt.Sprintf("truth: %s %s\n", w.cause, strings.Join(p.culprits(w), " "))
		for _, m := range p.witness.Members() {
			truth += fmt.Sprintf("member: %x %s\n", m.ID, m.Name)
		}
		if err := os.WriteFile(filepath.Join(dir, name+".txt"), []byte(truth+p.seen()+"\n"), 0o644); err != nil {
			p.Fatal(err)
		}
	}
}
