package maintain

import (
	"net"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ops/peerport"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

// proveEmpty makes a new port prove that its host is empty, and returns the member that a token gives that host.
func proveEmpty(t *testing.T, token string, recorded []string) joiner.Member {
	t.Helper()
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	urls := []string{"http://" + free.Addr().String()}
	free.Close()

	var prover peerport.Prover
	if err := prover.Offer(joiner.EmptyHost{Member: joiner.InitialMemberID(urls, ""), Tokens: recorded}, nil, urls); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(prover.Withdraw)
	return joiner.Member{ID: joiner.InitialMemberID(urls, token), PeerURLs: urls}
}

func TestOnlyAnAbandonedBootstrapIsRestarted(t *testing.T) {
	const token = joiner.SampleToken
	for name, c := range map[string]struct {
		isUnformed bool
		recorded   []string // by the other host
		want       hosttest.Event
	}{
		"the other host has lost the token": {isUnformed: true, want: hosttest.Restart},
		"it has the token":                  {isUnformed: true, recorded: []string{token}},
		"the cluster has had a leader":      {},
	} {
		w := hosttest.New(t, 2)
		w.NoQuorum = true
		w.Disk.Unformed, w.Disk.Record = c.isUnformed, &joiner.BootstrapRecord{Token: token, Spent: true}
		w.Disk.Members[1] = proveEmpty(t, token, c.recorded)

		r := &Run{Host: w.Host, Unit: w.Unit}
		sharesObservation(t.Context(), r)
		if err := restartAbandonedBootstrap(t.Context(), r); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if got := w.Events(); got != string(c.want) {
			t.Errorf("%s: events = %q, want %q", name, got, c.want)
		}
	}
}
