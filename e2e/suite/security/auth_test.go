package security

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
)

// TestAuth joins a cluster with auth on. A host with root's credentials joins. A host
// without them is refused at once.
func TestAuth(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			hosts[0].EnableAuth()
			fresh := s.Lab.Host(version)
			wrong := cluster.User{Name: cluster.Root.Name, Password: cluster.Reader.Password}
			s.WantRefused(hosts[0], fresh, "auth-required", "-cluster-size=4")
			s.WantRefused(hosts[0], fresh, "auth-failed", append(scenario.LoginFlags(t, wrong), "-cluster-size=4")...)
			s.WantRefused(hosts[0], fresh, "auth-failed", append(scenario.LoginFlags(t, cluster.Reader), "-cluster-size=4")...)

			s.Boot("join-listed", fresh, append(scenario.LoginFlags(t, cluster.Root), "-cluster-size=4")...)
			s.Lab.WaitHealthy(4, append(slices.Clone(hosts), fresh)...)
			replaceWithAuth(s, hosts, fresh, version)
		})
	}
}

// replaceWithAuth replaces a dead member, and restarts another one.
func replaceWithAuth(s *scenario.Scenario, hosts []*cluster.Host, fresh *cluster.Host, version string) {
	s.Helper()
	hosts[2].Kill()
	next := s.Lab.Host(version)
	s.WantRefused(hosts[0], next, "auth-failed", append(scenario.LoginFlags(s.T, cluster.Reader), "-cluster-size=4")...)
	r := s.Lab.ElasticRun(cluster.Command{
		Args: append(next.IdentityFlags(), s.Flags(next, "-o=flags", "-user="+cluster.Root.Name, "-cluster-size=4")...),
		Env:  []string{"ELASTIC_ETCD_PASSWORD=" + cluster.Root.Password},
	})
	s.Want(r, 0, "join-listed")
	s.WantNoPassword(r)
	next.StartWith(r.Stdout)
	alive := []*cluster.Host{hosts[0], hosts[1], fresh, next}
	s.Lab.WaitHealthy(4, alive...)

	hosts[1].Stop()
	s.Boot(scenario.ResumeReasons, hosts[1]) // without credentials
	s.Lab.WaitHealthy(4, alive...)
}

// TestAuthPromote grows a cluster of one with auth on. Until the new host is
// promoted, only one other host can say who is a member.
func TestAuthPromote(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) { // etcd 2.3 has no learners
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			hosts := s.Lab.Hosts(2, version)
			s.Bootstrap(hosts[0])
			hosts[0].EnableAuth()
			flags := append(scenario.LoginFlags(t, cluster.Root), "-cluster-size=2", "-endpoints="+hosts[0].ClientURL())
			s.Boot("join-listed", hosts[1], flags...)
			s.WantPromoted(s.Promote(hosts[1], flags...))
			s.Lab.WaitHealthy(2, hosts...)
			s.WantStatusSummary(hosts[1], 3, "2 of 2 voters healthy: it takes three to survive a failure", scenario.LoginFlags(t, cluster.Root)...)
		})
	}
}

// TestAuthPrepared joins through an existing entry. That changes nothing, so a host
// needs no user if etcd shows its status without one. 3.5 and later do not.
func TestAuthPrepared(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts, fresh := s.Lab.Hosts(3, version), s.Lab.Host(version)
			s.Bootstrap(hosts...)
			hosts[0].Add(fresh.PeerURL())
			hosts[0].EnableAuth()
			if v, err := etcdapi.ParseVersion(version); err != nil || v.Major == 3 && v.Minor >= 5 {
				s.WantRefused(hosts[0], fresh, "auth-required", "-join-strategy=prepare")
				return
			}
			s.Boot("join-listed", fresh, "-join-strategy=prepare")
			s.Lab.WaitHealthy(4, append(hosts, fresh)...)
		})
	}
}

// TestAuthWithCertificates logs in with certificates. The name in a certificate is a
// user that needs no password. An explicit user takes precedence.
func TestAuthWithCertificates(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			lab := cluster.New(t)
			lab.Secure()
			s := scenario.NewIn(t, lab, 3)
			hosts := lab.Hosts(3, version)
			s.BootstrapWith(scenario.TLSFlags(lab.ClientCerts()), hosts...)
			hosts[0].EnableAuth()
			fresh := lab.Host(version)
			anonymous := append(scenario.TLSFlags(lab.ClientCerts()), "-cluster-size=4")
			root := append(scenario.TLSFlags(lab.Certs("root")), "-cluster-size=5")
			s.WantRefused(hosts[0], fresh, "auth-required", anonymous...)
			s.WantRefused(hosts[0], fresh, "auth-failed", append(scenario.LoginFlags(t, cluster.Reader), anonymous...)...)
			s.Boot("join-listed", fresh, append(scenario.LoginFlags(t, cluster.Root), anonymous...)...)
			hosts = append(hosts, fresh)
			lab.WaitHealthy(4, hosts...)

			next := lab.Host(version)
			if strings.HasPrefix(version, "2.") { // etcd 2.3 does not map certificates to users
				s.WantRefused(hosts[0], next, "auth-required", root...)
				return
			}

			s.Boot("join-listed", next, root...)
			lab.WaitHealthy(5, append(hosts, next)...)
		})
	}
}

// TestUserWithoutAuth passes a user to a cluster with auth off. That is no error.
func TestUserWithoutAuth(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			fresh := s.Lab.Host(version)
			s.Boot("join-listed", fresh, append(scenario.LoginFlags(t, cluster.Root), "-cluster-size=4")...)
			s.Lab.WaitHealthy(4, append(hosts, fresh)...)
		})
	}
}

// TestTokenExpires invalidates the auth token during a run. elastic-etcd logs in again.
func TestTokenExpires(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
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
				if len(snapshot.Clusters) != 1 || snapshot.Clusters[0].Denied != nil || snapshot.Clusters[0].NoLock != "" {
					t.Fatalf("%+v", snapshot)
				}
				hosts[0].ReenableAuth()
			}
		})
	}
}

// TestPasswordRotates changes the password while a spare host waits for a free slot. The password may change first in
// the cluster, or first in the file.
func TestPasswordRotates(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			for _, first := range []string{"etcd", "file"} {
				t.Run(first, func(t *testing.T) { rotates(t, version, first == "file") })
			}
		})
	}
}

func rotates(t *testing.T, version string, fileFirst bool) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, version)
	s.Bootstrap(hosts...)
	hosts[0].EnableAuth()
	file := scenario.PasswordFile(t, cluster.Root)
	run := s.Command("apply", s.Lab.Host(version), "--root="+t.TempDir(), "--standby", "-user=root", "-password-file="+file)
	s.Lab.WaitFor("the standby", scenario.Logged(run, "reason=full "))
	if fileFirst {
		scenario.WritePassword(t, file, "new")
	}

	hosts[0].ChangePassword("new")
	if !fileFirst {
		s.Lab.WaitFor("a wrong password", scenario.Logged(run, "password"))
		scenario.WritePassword(t, file, "new")
	}

	hosts[2].Kill()
	r := run.Wait()
	tokens := !strings.HasPrefix(version, "2.") // etcd 2.3 has no tokens, so each request sends the password, also the outdated one
	if r.Code != 0 || fileFirst && tokens && strings.Contains(r.Stderr, "password") {
		t.Errorf("the standby host: %s", r)
	}
}

// TestPasswordWasNeverRight starts a spare host with a wrong password. It is refused at once.
func TestPasswordWasNeverRight(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	hosts[0].EnableAuth()
	wrong := cluster.User{Name: cluster.Root.Name, Password: "a guess"}
	run := s.Command("apply", s.Lab.Host("3.6"), append(scenario.LoginFlags(t, wrong), "--root="+t.TempDir(), "--standby")...)
	s.Want(run.Wait(), 78, "auth-failed")
}

// TestOnlyPeerPorts joins a cluster with auth on, of which this host reaches only one
// client port. That is enough.
func TestOnlyPeerPorts(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Lab.Found(hosts...)
			seen := s.Lab.WaitLeader(hosts...)
			if minor := etcds.Minor(version); minor != "2.3" && minor != "3.4" {
				seen = scenario.Without(hosts, seen)[0] // from 3.5 on, the peer ports report enough
			}

			for _, h := range scenario.Without(hosts, seen) {
				h.Stop()
				h.Start(append(h.IdentityFlags(), "--advertise-client-urls="+s.Lab.DeadURL())...)
				s.Lab.WaitHealthy(3, hosts...)
			}

			hosts[0].EnableAuth()
			fresh := s.Lab.Host(version)
			s.Boot("join-listed", fresh, append(scenario.LoginFlags(t, cluster.Root), "-cluster-size=4", "-discovery=", "-endpoints="+seen.ClientURL())...)
			s.Lab.WaitHealthy(4, append(hosts, fresh)...)
		})
	}
}

// TestTLSFailures checks that a TLS failure is reported at once as final, and that no
// member counts as dead because of it. A host with data still resumes.
func TestTLSFailures(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			lab := cluster.New(t)
			lab.Secure()
			s := scenario.NewIn(t, lab, 3)
			hosts := lab.Hosts(3, version)
			good, foreign := lab.ClientCerts(), lab.ForeignCerts("client")
			s.BootstrapWith(scenario.TLSFlags(good), hosts...)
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
				s.WantRefused(hosts[0], fresh, "tls-failed", append(files, "-cluster-size=4")...)
			}

			hosts[1].Stop()
			s.Boot("resume-unconfirmed", hosts[1], "-cacert="+foreign.CA)
			lab.WaitHealthy(3, hosts...)
		})
	}
}

// TestAuthWithoutQuorum checks that a failed login without a quorum is not reported as
// a wrong password.
func TestAuthWithoutQuorum(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			hosts[0].EnableAuth()
			hosts[1].Kill()
			hosts[2].Kill()
			s.WantWait(s.Start(s.Lab.Host(version), scenario.LoginFlags(t, cluster.Root)...), "no-quorum")
			s.Boot("resume-unconfirmed", hosts[1], scenario.LoginFlags(t, cluster.Root)...)
			s.Lab.WaitHealthy(3, hosts[:2]...)
		})
	}
}
