package risk

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestExpiredMembers(t *testing.T) {
	s := joiner.Status{Quorum: true, Cluster: joiner.Cluster{Members: []joiner.Member{
		{ID: 1, ClientURLs: []string{"https://n1"}},
		{ID: 2, ClientURLs: []string{"https://n2"}},
	}}}
	failures := []joiner.Failure{{URL: "https://n1", Dated: true}, {URL: "https://n2", Denied: joiner.TLSFailed}}

	if got := ExpiredMembers(s, failures); !slices.Equal(got, []joiner.ID{1}) {
		t.Errorf("got %v, want only the member whose failure is about a date", got)
	}

	s.Quorum = false
	if got := ExpiredMembers(s, failures); got != nil {
		t.Errorf("got %v without a quorum, want none, because this host's certificate may be the cause", got)
	}
}

func TestExpiredMemberIsOneFinding(t *testing.T) {
	for _, isLost := range []bool{false, true} {
		f := healthy(3)
		if isLost {
			stop(f, 2)
		}
		failBoth(f, expired, 2)

		all := Find(*f).Shown()
		if len(all) != 1 {
			t.Fatalf("the findings are %v, want one", all)
		}

		shown := all[0]
		if want := "The certificate of n2 has expired. Clients can"; !strings.HasPrefix(shown.Text, want) {
			t.Errorf("the text is %q, want it to begin with %q", shown.Text, want)
		}
		if want := "Renew the certificate on n2"; !strings.HasPrefix(shown.Remedy.String(), want) {
			t.Errorf("the remedy is %q, want it to begin with %q", shown.Remedy, want)
		}
	}
}

func TestExpiryOfTheClientPortAlone(t *testing.T) {
	m := joiner.Member{ID: 1, ClientURLs: []string{"https://n1:2379"}, PeerURLs: []string{"https://n1:2380"}}
	for _, c := range []struct {
		reached, dated string
		want           int
	}{
		{"https://n1:2380", "https://n1:2379", 1},
		{"https://n1:2379", "https://n1:2380", 0},
	} {
		m.Health.Reached = c.reached
		s := joiner.Status{Quorum: true, Cluster: joiner.Cluster{Members: []joiner.Member{m}}}
		if got := ExpiredMembers(s, []joiner.Failure{{URL: c.dated, Dated: true}}); len(got) != c.want {
			t.Errorf("%s has expired, and %s answers: got %v, want %d members", c.dated, c.reached, got, c.want)
		}
	}
}
