package discovery

import (
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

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
