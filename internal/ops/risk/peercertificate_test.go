package risk

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestWrongPeerCertificate(t *testing.T) {
	isBehind := func(s *scene) { member(s.Facts, 1).Health = joiner.Health{Reached: member(s.Facts, 1).ClientURLs[0]} }
	inState := func(state generator.State) func(*scene) {
		return func(s *scene) { s.stop(1); s.Units[s.Unit] = state }
	}
	var timedOut generator.State
	timedOut.Active, timedOut.Outcome.Result = "failed", "timeout"
	faults := []joiner.Fault{{What: "/etc/etcd/peer.pem", Wrong: "lacks the usage clientAuth"}}
	for name, c := range map[string]struct {
		change func(*scene)
		faults []joiner.Fault
		want   bool
	}{
		"the member is out":              {isBehind, faults, true},
		"it sees no quorum":              {func(s *scene) { s.lacksQuorum = true }, faults, true},
		"the certificate is good":        {isBehind, nil, false},
		"its connections are still open": {func(*scene) {}, faults, false},
		"etcd is stopped":                {func(s *scene) { s.stop(1) }, faults, false},
		"its start has timed out":        {inState(timedOut), faults, true},
		"systemd starts it again":        {inState(generator.State{Active: "activating", Sub: "auto-restart"}), faults, true},
	} {
		for _, isAdopted := range []bool{true, false} {
			s := newScene(isAdopted)
			s.PeerFaults = c.faults
			c.change(s)

			shown := s.find().Urgent()
			if got := shown.Has(WrongCertificate); got != c.want {
				t.Errorf("%s, adopted=%t: reported = %t, want %t", name, isAdopted, got, c.want)
			}
			if !c.want {
				continue
			}

			first := shown[0]
			if !strings.Contains(first.Brief(), "/etc/etcd/peer.pem lacks the usage clientAuth") || shown.Has(MemberDown) {
				t.Errorf("%s, adopted=%t: the findings are %v, want the file first, and no member-down", name, isAdopted, shown)
			}
			if step := first.Remedy[0].String(); !strings.Contains(step, "issue a certificate for https://10.0.0.1:2380") {
				t.Errorf("%s, adopted=%t: the first step is %q, want a new certificate", name, isAdopted, step)
			}
		}
	}
}
