package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// window shortens --dead-after for the demo. The default is a minute.
const window = "--dead-after=5s"

// stage has the lab of the demo, and the flags that all hosts share.
type stage struct {
	cluster.T
	verbose bool
	steps   int
	lab     *cluster.Lab
	shared  []string
	binary  string // etcd
}

func newStage(t cluster.T, verbose bool) *stage {
	removeCopies, err := etcds.UseCopies()
	t.Cleanup(removeCopies)
	if err != nil {
		t.Fatalf("%v", err)
	}
	binary, err := etcds.Binary(version)
	if err != nil {
		t.Fatalf("%v", err)
	}
	return &stage{T: t, verbose: verbose, lab: cluster.New(t), binary: binary}
}

func (s *stage) play() {
	if !s.verbose {
		fmt.Printf("etcd %s on loopback addresses. make demo V=1 shows each command and its log.\n", version)
	}

	fmt.Print("There is no systemd here, so each host runs what elastic-etcd setup would arrange.\n\n")
	hosts := s.lab.Hosts(3, version)
	s.shared = []string{"--secret-file=" + s.newSecret(), "--hosts=" + hosts[0].Addr + "," + hosts[1].Addr + "," + hosts[2].Addr, window}
	s.step("boot three hosts with --new: all are empty, so they bootstrap a cluster with mutual TLS and authentication")
	s.boot(hosts, "--new")
	app := s.addClient()
	s.write(app, hosts[0])
	s.deleteAndRestore(app, hosts[0])
	fresh := s.replace(hosts[1])
	s.read(app, fresh)
	s.status()
	fmt.Println("\nTo set up a cluster on your own hosts, run: make packages")
}

func (s *stage) newSecret() (file string) {
	s.step("create a secret")
	s.command("elastic-etcd secret new >etcd.secret")
	file = filepath.Join(s.lab.Dir(), "etcd.secret")
	r := s.lab.Elastic("secret", "new")
	if err := os.WriteFile(file, []byte(r.Stdout), 0o600); err != nil || r.Code != 0 {
		s.Fatalf("make a secret: exit code %d, %v", r.Code, err)
	}
	return file
}

// flags returns the flags of a host. It needs --address only because all addresses are on one machine.
func (s *stage) flags(h *cluster.Host) []string {
	return slices.Concat(s.shared, []string{"--address=" + h.Addr, "--data-dir=" + h.DataDir})
}

// boot starts hosts at the same time, and returns when they are voters.
func (s *stage) boot(hosts []*cluster.Host, more ...string) {
	var runs []*cluster.Running
	for _, h := range hosts {
		args := slices.Concat([]string{"-o=flags"}, s.flags(h), more)
		s.command("FLAGS=$(elastic-etcd %s) && etcd $FLAGS &", strings.Join(args, " "))
		runs = append(runs, s.lab.ElasticStart(cluster.Command{Args: append(args, "--etcd-binary="+s.binary)}))
	}

	for i, run := range runs {
		r := run.Wait()
		s.must(r)
		hosts[i].Launch(nil, strings.Fields(r.Stdout)...)
	}

	for _, h := range hosts {
		s.elastic(append([]string{"promote"}, s.flags(h)...)...)
	}
}

func (s *stage) elastic(args ...string) cluster.Result {
	s.command("elastic-etcd %s", strings.Join(args, " "))
	r := s.lab.Elastic(args...)
	s.must(r)
	return r
}

// replace kills a host, and boots one with another address.
func (s *stage) replace(victim *cluster.Host) *cluster.Host {
	fresh := s.lab.Host(version)
	s.step("lose %s permanently", victim.Addr)
	s.command("kill -9 %d", victim.Etcd().Pid())
	victim.Kill()
	s.step("boot %s with the same flags, but without --new: after 5 s it replaces the lost member", fresh.Addr)
	s.boot([]*cluster.Host{fresh})
	return fresh
}

func (s *stage) status() {
	r := s.lab.Elastic(append([]string{"status"}, s.shared...)...)
	fmt.Print("\n$ elastic-etcd status --secret-file=etcd.secret --hosts=...\n")
	if s.verbose {
		fmt.Print(r.Stdout)
	} else {
		fmt.Print(narrow(r.Stdout))
	}
	if r.Code != 0 {
		s.Fatalf("want a healthy cluster, got %s", r)
	}
}

// must prints the output of a run of elastic-etcd, and fails the demo if the run failed.
func (s *stage) must(r cluster.Result) {
	s.ran(r)
	if r.Code != 0 {
		s.Fatalf("elastic-etcd failed: %s", r)
	}
}
