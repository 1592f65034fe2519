package discovery

import (
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestRegistrationLost rolls the discovery service back to before the registration of an initial member. That host must
// not register again, because others that registered may already be running.
func TestRegistrationLost(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(2, "3.6")
	before := s.Discovery.Copy()
	s.WantWait(s.Start(hosts[0]), "founders-missing")
	after := s.Discovery.Copy()
	s.Discovery.RollBack(before)
	s.WantWait(s.Start(hosts[1]), "founders-missing") // this host cannot know about the rollback
	r := s.Elastic(hosts[0])
	s.Want(r, 78, "registration-lost")
	if dump := s.Discovery.Dump(s.Token); strings.Contains(dump, hosts[0].PeerURL()) {
		t.Errorf("the host registered again: %s", dump)
	}

	s.Discovery.RollBack(after)
	s.WantWait(s.Start(hosts[0]), "founders-missing")
}

// TestMembersRepairToken restores a backup from before the bootstrap. A new host takes a slot before one member
// runs maintain, and must then be able to join. Then the token is lost, and is replaced as status advises.
func TestMembersRepairToken(t *testing.T) {
	s := scenario.New(t, 2)
	hosts := s.Lab.Hosts(3, "3.6")
	member, newcomer := hosts[0], hosts[2]
	unused := s.Discovery.Copy()
	s.Bootstrap(hosts[:2]...)
	s.WantQuorum(hosts[:2]...)
	run := func(command string, more ...string) cluster.Result { return s.Command(command, member, more...).Wait() }
	wantJoinable := func(flags ...string) {
		t.Helper()
		s.WantTexts(run("maintain", flags...), 0, "as used by cluster")
		if r := run("status", flags...); strings.Contains(r.Stdout, "token") {
			t.Errorf("the token is not repaired: %s", r)
		}
		if steps, code := s.Plan(newcomer, append(flags, "--cluster-size=3")...); code != 0 || !strings.Contains(strings.Join(steps, " "), "add") {
			t.Errorf("the new host would not join: %q, exit status %d", steps, code)
		}
	}

	s.Discovery.RollBack(unused)
	s.WantTexts(run("status"), 3, "has free slots")
	s.WantWait(s.Start(newcomer), "founders-missing")
	wantJoinable()
	s.WantTexts(s.Lab.Elastic("discovery", "show", s.Token), 0, "placeholder of cluster", member.PeerURL())

	replacement := "--discovery=" + s.Discovery.NewToken(2)
	s.Discovery.RollBack(unused) // which does not have that token
	s.WantTexts(run("status", replacement), 3, "does not know the token", "elastic-etcd discovery new")
	s.WantTexts(run("metrics", replacement), 0, `code="token-lost"`)
	wantJoinable("--discovery=" + s.Discovery.NewToken(2))

	if err := s.Discovery.TryStop(); err != nil {
		t.Fatal(err)
	}

	s.WantTexts(run("metrics"), 0, `code="token-unreachable"`)
}

// TestRegistrationLostV3 deletes a registration in a v3 etcd, or the whole token, which
// is then created again.
func TestRegistrationLostV3(t *testing.T) {
	slots.Parallel(t)
	for name, prefix := range map[string]string{"registration": "members/", "token": ""} {
		t.Run(name, func(t *testing.T) {
			r := newRegistry(t, "3.6", 3)
			h := r.Lab.Host("3.6")
			r.WantWait(r.ask(h), "founders-missing")
			if _, err := r.client.Delete(t.Context(), r.key(prefix), clientv3.WithPrefix()); err != nil {
				t.Fatal(err)
			}
			r.etcd.Put(r.key("_config/size"), "3")
			r.Want(r.ask(h).Wait(), 78, "registration-lost")
			if n, err := r.registered(t.Context()); n > 0 || err != nil {
				t.Errorf("%d registrations, %v", n, err)
			}
		})
	}
}
