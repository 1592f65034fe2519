package main

import (
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// stage has the lab of the demo and the discovery URL that all hosts share.
type stage struct {
	cluster.T
	verbose bool
	steps   int
	lab     *cluster.Lab
	token   string
	binary  string // etcd
}

func newStage(t cluster.T, verbose bool) *stage {
	binary, err := etcds.Binary(version)
	if err != nil {
		t.Fatalf("%v", err)
	}
	return &stage{T: t, verbose: verbose, lab: cluster.New(t), binary: binary}
}

func (s *stage) play() {
	if !s.verbose {
		fmt.Printf("etcd %s on loopback addresses. make demo V=1 shows each command and its log.\n\n", version)
	}
	s.discover()
	hosts := s.found(s.lab.Hosts(3, version))
	s.step("write a key")
	s.command("etcdctl --endpoints=%s put city Heidelberg", hosts[0].ClientURL())
	hosts[0].Put("city", "Heidelberg")
	fresh := s.replace(hosts)
	s.surplus()
	s.read(fresh)
	s.status(fresh)
}

func (s *stage) discover() {
	s.step("start a discovery service, and make a token for three hosts")
	d := s.lab.StartDiscovery()
	s.command("elastic-etcd discovery serve --listen %s --data discovery.db &", strings.TrimPrefix(d.URL, "http://"))
	s.command("elastic-etcd discovery new --server %s --size 3", d.URL)
	r := s.lab.Elastic("discovery", "new", "--server", d.URL, "--size", "3")
	s.must(r)
	s.token = strings.TrimSpace(r.Stdout)
}

// found boots three hosts at the same time.
func (s *stage) found(hosts []*cluster.Host) []*cluster.Host {
	s.step("boot %s, %s and %s at once: they found a cluster", hosts[0].Name, hosts[1].Name, hosts[2].Name)
	var runs []*cluster.Running
	for _, h := range hosts {
		s.showBoot(h)
		runs = append(runs, h.ElasticStart(s.flags()...))
	}
	for i, run := range runs {
		r := run.Wait()
		s.must(r)
		hosts[i].StartWith(r.Stdout)
	}
	s.lab.WaitHealthy(len(hosts), hosts...)
	return hosts
}

// replace kills one host and boots a new one.
func (s *stage) replace(hosts []*cluster.Host) *cluster.Host {
	victim, fresh := hosts[1], s.lab.Host(version)
	s.step("lose %s for good", victim.Name)
	s.command("kill -9 %d", victim.Etcd().Pid())
	victim.Kill()
	s.step("boot %s with the same token: it takes the place of %s", fresh.Name, victim.Name)
	if s.verbose {
		s.elastic("plan", fresh)
	}
	s.showBoot(fresh)
	r := fresh.Elastic(s.flags()...)
	s.must(r)
	fresh.StartWith(r.Stdout)
	s.lab.WaitHealthy(3, hosts[0], hosts[2], fresh)
	s.elastic("promote", fresh) // lets the next host in
	return fresh
}

func (s *stage) elastic(verb string, h *cluster.Host) {
	s.command("elastic-etcd %s %s", verb, s.shown(h))
	s.must(s.lab.Elastic(append(append([]string{verb}, h.IdentityFlags()...), s.flags()[1:]...)...))
}

// surplus boots a host for which the cluster has no place.
func (s *stage) surplus() {
	h := s.lab.Host(version)
	s.step("boot %s: the cluster is full, so it starts no etcd (exit code 75)", h.Name)
	s.showBoot(h)
	r := h.Elastic(s.flags()...)
	s.ran(r)
	if r.Code != 75 {
		s.Fatalf("want exit code 75 for a full cluster, got %s", r)
	}
}

func (s *stage) read(h *cluster.Host) {
	s.step("read the key from %s", h.Name)
	s.command("etcdctl --endpoints=%s get city", h.ClientURL())
	got := h.Get("city")
	s.output(got)
	if got != "Heidelberg" {
		s.Fatalf("want the key that was written, got %q", got)
	}
}

func (s *stage) status(h *cluster.Host) {
	r := s.lab.Elastic("status", "-endpoints="+h.ClientURL())
	fmt.Printf("\n$ elastic-etcd status -endpoints=%s\n", h.ClientURL())
	if s.verbose {
		fmt.Print(r.Stdout)
	} else {
		fmt.Print(narrow(r.Stdout))
	}
	if r.Code != 0 {
		s.Fatalf("want a healthy cluster, got %s", r)
	}
}

// flags returns the flags of each host, without its identity.
func (s *stage) flags() []string {
	return []string{"-o=flags", "-discovery=" + s.token, "-etcd-binary=" + s.binary, window}
}

// must prints what elastic-etcd did, and fails if it failed.
func (s *stage) must(r cluster.Result) {
	s.ran(r)
	if r.Code != 0 {
		s.Fatalf("elastic-etcd failed: %s", r)
	}
}
