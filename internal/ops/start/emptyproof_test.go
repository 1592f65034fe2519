package start

import (
	"net"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/ops/peerport"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestOnlyAStartProvesThatItIsEmpty(t *testing.T) {
	ca, err := secret.New().CA()
	if err != nil {
		t.Fatal(err)
	}

	for _, starts := range []bool{false, true} {
		free, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		own := "http://" + free.Addr().String()
		free.Close()

		list, err := discovery.NewStatic("n1="+own+",n2=http://127.0.0.1:1", "token")
		if err != nil {
			t.Fatal(err)
		}
		list.FromHosts()

		h := hosttest.New(t, 1)
		h.Parts.Settings.Policy.PeerURLs = []string{own}
		h.Parts.Settings.CAs = secret.CAs{ca}
		st := New(h.Host, nil)
		st.isDryRun = !starts
		st.Decided(joiner.Decision{
			Policy:      joiner.Policy{Name: "n1", PeerURLs: []string{own}, HasSecret: true, Size: 2},
			Observation: joiner.Observation{Disk: joiner.Disk{State: joiner.DiskFresh}, Discovery: list.Look(t.Context())},
			Plan:        joiner.Plan{Reason: joiner.InitialMembersUnproven},
		})

		proofs := new(peerport.Prover).Ask(t.Context(), h.Parts.Settings.SigningKeys(), []string{own}).Hosts
		st.proofs.prover.Withdraw()
		if got := len(proofs) > 0; got != starts {
			t.Errorf("it gives a proof: %t, want %t", got, starts)
		}
	}
}
