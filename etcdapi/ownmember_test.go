package etcdapi

import (
	"context"
	"net"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

var db1, db2 = joiner.Member{ID: 1, PeerURLs: []string{"http://db1:2380"}, ClientURLs: []string{"http://db1:2379"}},
	joiner.Member{ID: 2, PeerURLs: []string{"http://db2:2380"}}

func apiOf(t *testing.T, own joiner.Member) *API {
	t.Helper()
	a, err := New(Config{Own: own.PeerURLs})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	return a
}

// TestRunningHere: a local listener is used only for the member that runs on this host at its listed URLs.
func TestRunningHere(t *testing.T) {
	known := []joiner.Member{db1, db2}
	for what, c := range map[string]struct {
		where Where
		want  joiner.ID
	}{
		"it runs":                  {Where{Known: known, Self: 1, Running: true}, 1},
		"it is stopped":            {Where{Known: known, Self: 1}, 0},
		"the data of another host": {Where{Known: known, Self: 2, Running: true}, 0},
		"the member of a snapshot": {Where{Known: known, Self: 1, Running: true, Restores: true}, 0},
	} {
		a := apiOf(t, db1)
		a.recordOwn(c.where)
		if got := a.resolved.own.ID; got != c.want {
			t.Errorf("%s: the own member is %s, want %s", what, got, c.want)
		}
	}
}

// TestSurveyOfNamesAtLoopback: if another member's name resolves to loopback, a refused connection does not
// prove that this member is down.
func TestSurveyOfNamesAtLoopback(t *testing.T) {
	a := apiOf(t, db1)
	a.resolved.open = func(context.Context, joiner.Member, string) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Addr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, 1)}, Err: syscall.ECONNREFUSED}
	}
	seen := a.Survey(t.Context(), []joiner.Member{db1, db2}, Where{})
	if len(seen) != 1 || seen[0].URL != db2.PeerURLs[0] || !seen[0].Unreached {
		t.Errorf("the survey finds %+v, want db2 as unreached", seen)
	}
}
