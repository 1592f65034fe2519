package e2e

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/etcdapi"
)

// passwordFile writes a password to a file, with a newline at the end.
func passwordFile(t *testing.T, u cluster.User) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), u.Name)
	writePassword(t, path, u.Password)
	return path
}

func writePassword(t *testing.T, path, password string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(password+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

func as(t *testing.T, u cluster.User) []string {
	t.Helper()
	return []string{"-user=" + u.Name, "-password-file=" + passwordFile(t, u)}
}

// refused checks that a run ends at once with a final refusal. The run must change
// nothing and print no password.
func (s *site) refused(admin, h *cluster.Host, reason string, more ...string) {
	s.Helper()
	s.unchanged(admin, func() {
		s.Helper()
		r := s.elastic(h, more...)
		s.want(r, 78, reason)
		if waited(r) {
			s.Errorf("elastic-etcd waited before it refused: %s", r)
		}
		s.wantNoPassword(r)
	})
}

// waited reports whether a run waited. The wait for answers of more members does not
// count, because a login at an etcd 2.3 is slow.
func waited(r cluster.Result) bool {
	for line := range strings.Lines(r.Stderr) {
		if strings.Contains(line, "step=wait") && !strings.Contains(line, "reason=no-quorum") || strings.Contains(line, "step=watch") {
			return true
		}
	}
	return false
}

func (s *site) wantNoPassword(r cluster.Result) {
	s.Helper()
	for _, u := range []cluster.User{cluster.Root, cluster.Reader} {
		if strings.Contains(r.Stdout+r.Stderr, u.Password) {
			s.Errorf("the output has the password of %s: %s", u.Name, r)
		}
	}
}

// TestAuth joins a cluster with auth on. A host with root's credentials joins. A host
// without them is refused at once.
func TestAuth(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts := s.lab.Hosts(3, version)
			s.found(hosts...)
			hosts[0].EnableAuth()
			fresh := s.lab.Host(version)
			wrong := cluster.User{Name: cluster.Root.Name, Password: cluster.Reader.Password}
			s.refused(hosts[0], fresh, "auth-required", "-cluster-size=4")
			s.refused(hosts[0], fresh, "auth-failed", append(as(t, wrong), "-cluster-size=4")...)
			s.refused(hosts[0], fresh, "auth-failed", append(as(t, cluster.Reader), "-cluster-size=4")...)

			s.boot("join-listed", fresh, append(as(t, cluster.Root), "-cluster-size=4")...)
			s.lab.WaitHealthy(4, append(slices.Clone(hosts), fresh)...)
			s.replaceWithAuth(hosts, fresh, version)
		})
	}
}

// replaceWithAuth replaces a dead member, and restarts another one.
func (s *site) replaceWithAuth(hosts []*cluster.Host, fresh *cluster.Host, version string) {
	s.Helper()
	hosts[2].Kill()
	next := s.lab.Host(version)
	s.refused(hosts[0], next, "auth-failed", append(as(s.T, cluster.Reader), "-cluster-size=4")...)
	r := s.lab.ElasticRun(cluster.Command{
		Args: append(next.IdentityFlags(), s.flags(next, "-o=flags", "-user="+cluster.Root.Name, "-cluster-size=4")...),
		Env:  []string{"ELASTIC_ETCD_PASSWORD=" + cluster.Root.Password},
	})
	s.want(r, 0, "join-listed")
	s.wantNoPassword(r)
	next.StartWith(r.Stdout)
	alive := []*cluster.Host{hosts[0], hosts[1], fresh, next}
	s.lab.WaitHealthy(4, alive...)

	hosts[1].Stop()
	s.boot(resume, hosts[1]) // without credentials
	s.lab.WaitHealthy(4, alive...)
}

// TestAuthPromote grows a cluster of one with auth on. Until the new host is
// promoted, only one other host can say who is a member.
func TestAuthPromote(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) { // etcd 2.3 has no learners
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 1)
			hosts := s.lab.Hosts(2, version)
			s.found(hosts[0])
			hosts[0].EnableAuth()
			flags := append(as(t, cluster.Root), "-cluster-size=2", "-endpoints="+hosts[0].ClientURL())
			s.boot("join-listed", hosts[1], flags...)
			s.wantPromoted(s.promote(hosts[1], flags...))
			s.lab.WaitHealthy(2, hosts...)
			s.wantVerdict(hosts[1], 3, "2 of 2 voters healthy: no fault tolerance: a cluster of 2 never has any", as(t, cluster.Root)...)
		})
	}
}

// TestAuthPrepared joins through an existing entry. That changes nothing, so a host
// needs no user if etcd shows its status without one. 3.5 and later do not.
func TestAuthPrepared(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts, fresh := s.lab.Hosts(3, version), s.lab.Host(version)
			s.found(hosts...)
			hosts[0].Add(fresh.PeerURL())
			hosts[0].EnableAuth()
			if v, err := etcdapi.ParseVersion(version); err != nil || v.Major == 3 && v.Minor >= 5 {
				s.refused(hosts[0], fresh, "auth-required", "-join-strategy=prepare")
				return
			}
			s.boot("join-listed", fresh, "-join-strategy=prepare")
			s.lab.WaitHealthy(4, append(hosts, fresh)...)
		})
	}
}

// TestAuthWithCertificates logs in with certificates. The name in a certificate is a
// user that needs no password. An explicit user takes precedence.
func TestAuthWithCertificates(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			lab := cluster.New(t)
			lab.Secure()
			s := newSiteIn(t, lab, 3)
			hosts := lab.Hosts(3, version)
			s.foundWith(tlsFlags(lab.ClientCerts()), hosts...)
			hosts[0].EnableAuth()
			fresh := lab.Host(version)
			anonymous := append(tlsFlags(lab.ClientCerts()), "-cluster-size=4")
			root := append(tlsFlags(lab.Certs("root")), "-cluster-size=5")
			s.refused(hosts[0], fresh, "auth-required", anonymous...)
			s.refused(hosts[0], fresh, "auth-failed", append(as(t, cluster.Reader), anonymous...)...)
			s.boot("join-listed", fresh, append(as(t, cluster.Root), anonymous...)...)
			hosts = append(hosts, fresh)
			lab.WaitHealthy(4, hosts...)

			next := lab.Host(version)
			if strings.HasPrefix(version, "2.") { // etcd 2.3 does not map certificates to users
				s.refused(hosts[0], next, "auth-required", root...)
				return
			}
			s.boot("join-listed", next, root...)
			lab.WaitHealthy(5, append(hosts, next)...)
		})
	}
}

func tlsFlags(c cluster.Certs) []string {
	return []string{"-cacert=" + c.CA, "-cert=" + c.Cert, "-key=" + c.Key}
}

// TestUserWithoutAuth passes a user to a cluster with auth off. That is no error.
func TestUserWithoutAuth(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts := s.lab.Hosts(3, version)
			s.found(hosts...)
			fresh := s.lab.Host(version)
			s.boot("join-listed", fresh, append(as(t, cluster.Root), "-cluster-size=4")...)
			s.lab.WaitHealthy(4, append(hosts, fresh)...)
		})
	}
}

// TestTokenEnds invalidates the auth token during a run. elastic-etcd logs in again.
func TestTokenEnds(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			lab := cluster.New(t)
			hosts := lab.Hosts(1, version)
			lab.Found(hosts...)
			hosts[0].EnableAuth()
			api, err := etcdapi.New(etcdapi.Config{
				Endpoints: []string{hosts[0].ClientURL()},
				As:        etcdapi.Credentials{User: cluster.Root.Name, Password: cluster.Root.Password},
			})
			if err != nil {
				t.Fatal(err)
			}
			defer api.Close()
			for range 3 {
				snapshot := api.Look(context.Background(), etcdapi.Where{})
				if len(snapshot.Clusters) != 1 || snapshot.Clusters[0].Denied != nil || snapshot.Clusters[0].NoIntent != "" {
					t.Fatalf("%+v", snapshot)
				}
				hosts[0].ReenableAuth()
			}
		})
	}
}

// TestPasswordRotates changes the password while a standby host waits for its place.
// The cluster or the file may change first.
func TestPasswordRotates(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			for _, first := range []string{"etcd", "file"} {
				t.Run(first, func(t *testing.T) { rotates(t, version, first == "file") })
			}
		})
	}
}

func rotates(t *testing.T, version string, fileFirst bool) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, version)
	s.found(hosts...)
	hosts[0].EnableAuth()
	file := passwordFile(t, cluster.Root)
	run := s.command("apply", s.lab.Host(version), "--root="+t.TempDir(), "--standby", "-user=root", "-password-file="+file)
	s.lab.WaitFor("the standby", logged(run, "reason=full "))
	if fileFirst {
		writePassword(t, file, "new")
	}
	hosts[0].ChangePassword("new")
	if !fileFirst {
		s.lab.WaitFor("a wrong password", logged(run, "password"))
		writePassword(t, file, "new")
	}
	hosts[2].Kill()
	r := run.Wait()
	tokens := !strings.HasPrefix(version, "2.") // etcd 2.3 has no tokens, so each request sends the password, also the outdated one
	if r.Code != 0 || fileFirst && tokens && strings.Contains(r.Stderr, "password") {
		t.Errorf("the standby host: %s", r)
	}
}

// TestPasswordWasNeverRight starts a standby host with a wrong password. It is refused
// at once.
func TestPasswordWasNeverRight(t *testing.T) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, "3.6")
	s.found(hosts...)
	hosts[0].EnableAuth()
	wrong := cluster.User{Name: cluster.Root.Name, Password: "a guess"}
	run := s.command("apply", s.lab.Host("3.6"), append(as(t, wrong), "--root="+t.TempDir(), "--standby")...)
	s.want(run.Wait(), 78, "auth-failed")
}

// TestOnlyPeerPorts joins a cluster with auth on, of which this host reaches only one
// client port. That is enough.
func TestOnlyPeerPorts(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts := s.lab.Hosts(3, version)
			s.lab.Found(hosts...)
			seen := s.lab.WaitLeader(hosts...)
			if minor := etcds.Minor(version); minor != "2.3" && minor != "3.4" {
				seen = without(hosts, seen)[0] // from 3.5 on, the peer ports report enough
			}
			for _, h := range without(hosts, seen) {
				h.Stop()
				h.Start(append(h.IdentityFlags(), "--advertise-client-urls="+s.lab.DeadURL())...)
				s.lab.WaitHealthy(3, hosts...)
			}
			hosts[0].EnableAuth()
			fresh := s.lab.Host(version)
			s.boot("join-listed", fresh, append(as(t, cluster.Root), "-cluster-size=4", "-discovery=", "-endpoints="+seen.ClientURL())...)
			s.lab.WaitHealthy(4, append(hosts, fresh)...)
		})
	}
}

// TestTLSFailures checks that a TLS failure is reported at once as final, and that no
// member counts as dead because of it. A host with data still resumes.
func TestTLSFailures(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			lab := cluster.New(t)
			lab.Secure()
			s := newSiteIn(t, lab, 3)
			hosts := lab.Hosts(3, version)
			good, foreign := lab.ClientCerts(), lab.ForeignCerts("client")
			s.foundWith(tlsFlags(good), hosts...)
			fresh := lab.Host(version)
			for name, files := range map[string][]string{
				"no files":              {},
				"unknown CA":            {"-cacert=" + foreign.CA, "-cert=" + good.Cert, "-key=" + good.Key},
				"no client certificate": {"-cacert=" + good.CA},
				"foreign certificate":   {"-cacert=" + good.CA, "-cert=" + foreign.Cert, "-key=" + foreign.Key},
				"right for peers only": {"-cacert=" + foreign.CA,
					"-peer-trusted-ca-file=" + good.CA, "-peer-cert-file=" + good.Cert, "-peer-key-file=" + good.Key},
			} {
				s.Logf("%s", name)
				s.refused(hosts[0], fresh, "tls-failed", append(files, "-cluster-size=4")...)
			}
			hosts[1].Stop()
			s.boot("resume-unconfirmed", hosts[1], "-cacert="+foreign.CA)
			lab.WaitHealthy(3, hosts...)
		})
	}
}

// TestAuthWithoutQuorum checks that a failed login without a quorum is not reported as
// a wrong password.
func TestAuthWithoutQuorum(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts := s.lab.Hosts(3, version)
			s.found(hosts...)
			hosts[0].EnableAuth()
			hosts[1].Kill()
			hosts[2].Kill()
			s.wantWait(s.start(s.lab.Host(version), as(t, cluster.Root)...), "no-quorum")
			s.boot("resume-unconfirmed", hosts[1], as(t, cluster.Root)...)
			s.lab.WaitHealthy(3, hosts[:2]...)
		})
	}
}
