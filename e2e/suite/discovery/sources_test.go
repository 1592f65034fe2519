package discovery

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// sourced is a lab whose hosts use other sources than a discovery URL.
type sourced struct {
	*scenario.Scenario
	source []string // the flags of the source
}

func newSourced(t *testing.T, source ...string) *sourced {
	t.Helper()
	slots.Parallel(t)
	return &sourced{&scenario.Scenario{T: t, Lab: cluster.New(t), Outputs: map[*cluster.Host]string{}}, source}
}

// ask starts elastic-etcd on a host with the source of the lab.
func (s *sourced) ask(h *cluster.Host, more ...string) *cluster.Running {
	s.Helper()
	flags := append([]string{"-o=flags", s.VersionFlag(h), "-dead-after=3s", "-timeout=90s", "-v=2"}, s.source...)
	return s.run(h, slices.Concat(h.IdentityFlags(), flags, more))
}

// run tells elastic-etcd where etcd listens if the host has a DNS name. It would otherwise serve its proof on all
// addresses, which the hosts of a lab share.
func (s *sourced) run(h *cluster.Host, args []string) *cluster.Running {
	s.Helper()
	c := cluster.Command{Dir: h.Dir(), Args: args}
	if h.DNSName != "" {
		c.Env = []string{"ETCD_LISTEN_PEER_URLS=" + h.PeerURL()}
	}
	return s.Lab.ElasticStart(c)
}

// bring runs elastic-etcd on a host and starts etcd with the result.
func (s *sourced) bring(reason string, h *cluster.Host, more ...string) string {
	s.Helper()
	r := s.ask(h, more...).Wait()
	s.Want(r, 0, reason)
	h.StartWith(r.Stdout)
	return r.Stdout
}

// all does the same as bring for several hosts at once.
func (s *sourced) all(reason string, hosts ...*cluster.Host) {
	s.Helper()
	var runs []*cluster.Running
	for _, h := range hosts {
		runs = append(runs, s.ask(h))
	}
	s.startAll(reason, hosts, runs...)
}

// startAll starts etcd on each host as soon as its run has decided.
func (s *sourced) startAll(reason string, hosts []*cluster.Host, runs ...*cluster.Running) {
	s.Helper()
	for i := range s.InExitOrder(runs) {
		r := runs[i].Wait()
		s.Want(r, 0, reason)
		hosts[i].StartWith(r.Stdout)
		s.Outputs[hosts[i]] = r.Stdout
	}
}

// decideAll lets all initial members decide to bootstrap, and returns their flags. It starts no etcd.
func (s *sourced) decideAll(hosts ...*cluster.Host) (flags []string) {
	s.Helper()
	var runs []*cluster.Running
	for _, h := range hosts {
		runs = append(runs, s.ask(h))
	}
	for _, run := range runs {
		r := run.Wait()
		s.Want(r, 0, "found")
		flags = append(flags, r.Stdout)
	}
	return flags
}

// TestSourcesStatic bootstraps one cluster from a fixed list. A plain etcd cannot be an initial member, and one host
// starts its etcd late. No host bootstraps a second cluster.
func TestSourcesStatic(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("2.3")...) {
		t.Run(version, func(t *testing.T) {
			s := newSourced(t)
			hosts := s.Lab.Hosts(4, version)
			s.source = scenario.StaticListFlags(hosts[:3])
			s.WantWait(s.ask(hosts[3]), "founder-not-listed")

			hosts[1].Start(append(hosts[1].IdentityFlags(), s.source...)...) // plain etcd
			s.answers(hosts[1])
			s.WantWait(s.ask(hosts[0]), "founders-differ")
			hosts[1].Kill()
			hosts[1].Wipe()

			for i, flags := range s.decideAll(hosts[:3]...)[:2] {
				hosts[i].StartWith(flags)
			}
			s.Lab.WaitLeader(hosts[0], hosts[1])
			hosts[0].Put("key", "value")
			s.bring("join-listed", hosts[2])
			s.Lab.WaitHealthy(3, hosts[:3]...)
			s.WantKey(hosts[2], "value")
			s.wipeOne(hosts)
		})
	}
}

// wipeOne deletes the data of an initial member while the others are down.
func (s *sourced) wipeOne(hosts []*cluster.Host) {
	s.Helper()
	for _, h := range hosts[:3] {
		h.Kill()
	}

	scenario.RemoveAll(s.T, hosts[0].DataDir+"/member") // the bootstrap record stays, but does not allow another bootstrap
	s.WantWait(s.ask(hosts[0]), "founder-has-past")
	hosts[0].Wipe()
	s.bring(scenario.ResumeReasons, hosts[2])
	s.answers(hosts[2])
	s.WantWait(s.ask(hosts[0]), "no-quorum")
	hosts[1].Resume()
	s.Lab.WaitLeader(hosts[1], hosts[2])
	if out := s.bring("join-listed", hosts[0]); !strings.Contains(out, "=existing") {
		s.Fatalf("want state existing, got %s", out)
	}

	s.Lab.WaitHealthy(3, hosts[:3]...)
	s.WantKey(hosts[0], "value")
}

// TestSourcesStaticWipedFirst boots an initial member without its data before the others. It must not bootstrap a
// second cluster, and no acknowledged write may be lost.
func TestSourcesStaticWipedFirst(t *testing.T) {
	slots.Parallel(t)
	for version, reason := range map[string]string{"3.5": "founder-has-past", "3.7": "founders-unproven"} {
		t.Run(version, func(t *testing.T) {
			s := newSourced(t)
			hosts := s.Lab.Hosts(3, version)
			s.source = scenario.StaticListFlags(hosts)
			s.all(scenario.BootstrapReasons, hosts...)
			s.Lab.WaitHealthy(3, hosts...)
			hosts[0].Put("key", "value")
			for _, h := range hosts {
				h.Kill()
			}

			hosts[0].Wipe()
			if reason == "founders-unproven" { // the bootstrap record next to the data directory is lost too
				if err := os.Remove(hosts[0].DataDir + ".elastic-etcd-founder.json"); err != nil {
					s.Fatal(err)
				}
			}

			patient := []string{"-dead-after=4m", "-timeout=5m"}
			alone, beside := s.ask(hosts[0], patient...), s.ask(hosts[0], patient...)
			s.AwaitReason(alone, reason)
			s.AwaitReason(beside, reason)
			s.bring(scenario.ResumeReasons, hosts[2])
			s.WantWait(alone, "no-quorum")
			s.bring(scenario.ResumeReasons, hosts[1])
			s.Lab.WaitLeader(hosts[1], hosts[2])
			s.WantWait(beside, "watch-members")
			s.bring("join-listed", hosts[0])
			s.Lab.WaitHealthy(3, hosts...)
			s.WantKey(hosts[0], "value")
		})
	}
}

// answers waits until a member answers on its peer port, with or without a quorum.
func (s *sourced) answers(h *cluster.Host) {
	s.Helper()
	s.Lab.WaitFor(h.Name+" to answer", func(ctx context.Context) error {
		_, err := scenario.HTTPGet(ctx, h.PeerURL()+"/members")
		return err
	})
}

// TestSourcesStaticHints checks that a list without -initial-cluster-state=new bootstraps no cluster, but leads to an
// existing one.
func TestSourcesStaticHints(t *testing.T) {
	s := newSourced(t)
	hosts := s.Lab.Hosts(4, "3.6")
	s.source = []string{"-initial-cluster=" + cluster.InitialCluster(hosts[:3]...)}
	s.WantWait(s.ask(hosts[0]), "unreachable")
	s.Lab.Found(hosts[:3]...)
	s.bring("join-listed", hosts[3], "-cluster-size=4")
	s.Lab.WaitHealthy(4, hosts...)
	hosts[0].Kill()
	s.bring(scenario.ResumeReasons, hosts[0])
	s.Lab.WaitHealthy(4, hosts...)
}

// TestSourcesStaticTogether boots all hosts of a list at once, and one that is not in
// it.
func TestSourcesStaticTogether(t *testing.T) {
	s := newSourced(t)
	hosts := s.Lab.Hosts(4, etcds.Newest())
	s.source = scenario.StaticListFlags(hosts[:3])
	surplus := s.ask(hosts[3])
	s.all(scenario.BootstrapReasons, hosts[:3]...)
	s.Lab.WaitHealthy(3, hosts[:3]...)
	want := cluster.InitialCluster(hosts[:3]...) + " -initial-cluster-state=new -initial-cluster-token=elastic-etcd-"
	for _, h := range hosts[:3] {
		if output := s.Outputs[h]; strings.Contains(output, "=new") && !strings.Contains(output, want) {
			t.Errorf("%s did not get the list as it was given, with a generated token: %s", h.Name, output)
		}
	}
	s.Want(surplus.Wait(), 75, "full")
}
