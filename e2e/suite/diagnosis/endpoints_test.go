package diagnosis

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// follower is a host without etcd that keeps an endpoints file up to date by running the same command line repeatedly.
type follower struct {
	*testing.T
	lab  *cluster.Lab
	file string
	args []string
}

func newFollower(t *testing.T, lab *cluster.Lab, args ...string) *follower {
	file := filepath.Join(lab.Dir(), "app", "endpoints")
	return &follower{T: t, lab: lab, file: file, args: append([]string{"endpoints", "--write=" + file}, args...)}
}

func clientURLsOf(hosts ...*cluster.Host) string {
	var urls []string
	for _, h := range hosts {
		urls = append(urls, h.ClientURL())
	}
	slices.Sort(urls)
	return strings.Join(urls, ",")
}

// want runs the command once, and checks its exit code and the file.
func (f *follower) want(code int, list string, more ...string) cluster.Result {
	f.Helper()
	r := f.lab.Elastic(slices.Concat(f.args, more)...)
	if got, err := os.ReadFile(f.file); r.Code != code || string(got) != list+"\n" {
		f.Fatalf("want exit code %d and %s in the file, got %q (%v) and %s", code, list, got, err, r)
	}
	return r
}

// TestEndpointsFollow replaces all three hosts, one after the other. The client's command line names only the first.
func TestEndpointsFollow(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.4")...)[0])
	s.Bootstrap(hosts...)
	f := newFollower(t, s.Lab, "-endpoints="+hosts[0].ClientURL())
	f.want(0, clientURLsOf(hosts...))
	for i, old := range hosts {
		old.Kill()
		others := scenario.Without(hosts, old)
		s.Lab.WaitLeader(others...)
		f.want(0, clientURLsOf(hosts...)) // a member that is only down stays in the file
		hosts[i] = s.Lab.Host(old.Version)
		s.Boot("join-listed", hosts[i], "-learner=always", "-dead-after=1s")
		f.want(0, clientURLsOf(others...))
		s.WantPromoted(s.Promote(hosts[i]))
		s.Lab.WaitHealthy(3, hosts...)
		f.want(0, clientURLsOf(hosts...))
	}
}

// TestEndpointsNeedQuorum runs endpoints with only the credentials that client add has written. Without a quorum the
// command must fail, because the member list of an isolated member may be stale.
func TestEndpointsNeedQuorum(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"3.4", etcds.Some(t.Name(), etcds.Since("3.5")...)[0]} { // 3.4 lists the members without a quorum
		t.Run(version, func(t *testing.T) {
			s := scenario.NewSecretCluster(t, 3, version)
			s.Bootstrap()
			app := s.AddClient(s.Hosts[0], "app", "--prefix=/app/")
			stale, gone := s.Hosts[0], s.Hosts[1]
			urls := func(hosts ...*cluster.Host) string {
				return strings.ReplaceAll(clientURLsOf(hosts...), "http:", "https:")
			}

			f := newFollower(t, s.Lab, "-endpoints="+urls(stale), "-cacert="+app.CACert, "-cert="+app.Cert, "-key="+app.Key, "-user=app", "-password-file="+app.PasswordFile)
			s.WantAuth(true)
			f.want(0, urls(s.Hosts...))
			f.want(0, urls(s.Hosts...))
			gone.Kill()
			s.Hosts[2].Kill()
			f.want(75, urls(s.Hosts...))
		})
	}
}

// TestEndpointsOfOtherCluster checks that endpoints switches to a different cluster at a known address only if that
// cluster was restored from ours, or if --accept names it.
func TestEndpointsOfOtherCluster(t *testing.T) {
	util, err := etcds.Etcdutl()
	if err != nil {
		t.Fatal(err)
	}

	s := scenario.New(t, 1)
	hosts := s.Lab.Hosts(3, etcds.Some(t.Name(), "3.5", "3.6")[0]) // what that etcdutl restores
	first, restored, stranger := hosts[0], hosts[1], hosts[2]
	s.Bootstrap(first)
	s.Lab.Found(stranger)
	f := newFollower(t, s.Lab, "-endpoints="+first.ClientURL())
	f.want(0, first.ClientURL())
	f.args = append(f.args[:2], "-endpoints="+clientURLsOf(restored, stranger))
	f.want(0, first.ClientURL())
	dir := t.TempDir()
	if r := s.Lab.Elastic(s.SnapshotArgs(first, dir)...); r.Code != 0 {
		t.Fatalf("save: %s", r)
	}

	first.Kill()
	accept := fmt.Sprintf("--accept=%x", stranger.ClusterID())
	if r := f.want(78, first.ClientURL()); !strings.Contains(r.Stderr, accept) {
		t.Errorf("want %s, got %s", accept, r)
	}

	s.WantExit(s.Command("restore", restored, "--yes", "--etcdutl="+util, dir).Wait(), 0, "restore-done")
	s.Boot(scenario.ResumeReasons, restored)
	s.Lab.WaitLeader(restored)
	f.want(0, restored.ClientURL())
	f.want(0, stranger.ClientURL(), accept)
	f.want(0, stranger.ClientURL())
}

// TestEndpointsProgram checks that the program of --run is run again on each call until it has succeeded once. It
// checks this for both endpoints and maintain.
func TestEndpointsProgram(t *testing.T) {
	s := scenario.New(t, 1)
	h := s.Lab.Host(etcds.Some(t.Name())[0])
	s.Bootstrap(h)
	for name, args := range map[string]func(file, program string) []string{
		"endpoints": func(file, program string) []string {
			return []string{"endpoints", "-endpoints=" + h.ClientURL(), "--write=" + file, "--run=" + program}
		},
		"maintain": func(file, program string) []string {
			return slices.Concat([]string{"maintain", "--endpoints-file=" + file, "--endpoints-run=" + program}, h.IdentityFlags(), s.Flags(h))
		},
	} {
		dir := t.TempDir()
		f, program := &follower{T: t, lab: s.Lab, file: filepath.Join(dir, "a; b")}, filepath.Join(dir, "program")
		// It fails the first time.
		if err := os.WriteFile(program, []byte("#!/bin/sh\ncat \"$1\" >>\"$0.log\"\n[ $(wc -l <\"$0.log\") -gt 1 ]\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		if f.args = args(f.file, program); name == "maintain" {
			r := s.Lab.Elastic(append(f.args, "--dry-run")...)
			if files, _ := os.ReadDir(dir); len(files) != 1 || !strings.Contains(r.Stdout, "- write "+h.ClientURL()) {
				t.Errorf("a dry run leaves %v: %s", files, r)
			}
		}
		for _, code := range []int{1, 0, 0} {
			f.want(code, h.ClientURL())
		}
		if log, _ := os.ReadFile(program + ".log"); string(log) != strings.Repeat(h.ClientURL()+"\n", 2) {
			t.Errorf("%s: the program has read %q", name, log)
		}
	}

	if r := s.Command("endpoints", h, "-o=env").Wait(); r.Stdout != "ETCDCTL_ENDPOINTS="+h.ClientURL()+"\n" {
		t.Errorf("on the member: %s", r)
	}
}

// TestEndpointsForPatroni checks that an old Patroni with use_proxies ignores new hosts on a reload, but picks them up when
// it is restarted with PATRONI_ETCD3_HOSTS.
func TestEndpointsForPatroni(t *testing.T) {
	scenario.NeedPatroni(t)
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.5")...)[0])
	s.Bootstrap(hosts...)
	old, kept := hosts[0].Addr+":2379", hosts[1].Addr+":2379"
	patroni := s.Lab.StartPatroniWith(cluster.OldPatroni3, func(string) string { return fmt.Sprintf("etcd3: {hosts: %q, use_proxies: true}", old) })
	s.WantPostgresWrites(patroni, hosts[1])
	s.Lab.ReloadPatroni(patroni, old, kept)
	s.Lab.WaitFor("Patroni to reload", func(context.Context) error {
		if _, running, _ := strings.Cut(patroni.Log(), "initialized a new cluster"); !strings.Contains(running, "Reloading PostgreSQL configuration") {
			return errors.New(running)
		}
		return nil
	})

	lost, _ := hosts[1].Membership().Of(hosts[0])
	hosts[0].Kill()
	s.WantPostgresReadOnly(patroni)

	hosts[1].Remove(lost.ID)                // Patroni 3.0.2 does not start while the first of its hosts is down
	s.Lab.ReloadPatroni(patroni, kept, old) // the variable takes precedence over the file
	r := s.Lab.Elastic("endpoints", "-endpoints="+hosts[1].ClientURL(), "-o=env", "--variable=PATRONI_ETCD3_HOSTS", "--no-scheme")
	s.Lab.RestartPatroni(patroni, strings.TrimSpace(r.Stdout))
	s.WantPostgresWrites(patroni, hosts[1])
}
