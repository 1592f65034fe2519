package joiner

import (
	"strings"
	"testing"
)

func TestSlowClusterIsNotLost(t *testing.T) {
	hangs := func(n int) Failure { return Failure{URL: hostURL(n), Hangs: true} }
	silent := func(n int) Failure { return Failure{URL: hostURL(n), Unreached: true} }
	for name, c := range map[string]struct {
		failures []Failure
		isSlow   bool
	}{
		"all hang":               {[]Failure{hangs(1), hangs(2), hangs(3)}, true},
		"a quorum is slow":       {[]Failure{hangs(1), {URL: hostURL(2), Unconfirmed: true}, silent(3)}, true},
		"one waits for a quorum": {[]Failure{hangs(1), silent(2), silent(3)}, false},
		"a stranger hangs":       {[]Failure{hangs(1), silent(2), silent(3), hangs(4)}, false},
	} {
		t.Run(name, func(t *testing.T) {
			o := observed()
			o.Disk = Disk{State: DiskData, ClusterID: clusterID, MemberID: initialMemberID(1)}
			o.Disk.Members = []Member{member(1, "dead"), member(2, "dead"), member(3, "dead")}
			o.Failures = c.failures
			o.Contacts = len(c.failures)

			s, _ := StatusOf(host(1), o)
			why, _ := WhyNoStatus(host(1), o, s)

			if s.Slow != c.isSlow {
				t.Errorf("slow = %t, want %t", s.Slow, c.isSlow)
			}
			if why.Exit != ExitNotNow {
				t.Errorf("exit status %d, want %d", why.Exit, ExitNotNow)
			}
			if strings.Contains(why.Hint, "recover") == c.isSlow {
				t.Errorf("the hint is %q", why.Hint)
			}
		})
	}
}

// The peer port of the only voter has answered, and its client port has not.
func TestSoleVoterThatAnswersIsAtWorstSlow(t *testing.T) {
	for name, c := range map[string]struct {
		failure Failure
		isSlow  bool
	}{
		"the connection is closed": {Failure{Error: "EOF"}, true},
		"connecting takes long":    {Failure{Unreached: true}, true},
		"the port is closed":       {Failure{Request: FailedRequest{Refused: true}}, false},
		"TLS fails":                {Failure{Denied: TLSFailed}, false},
	} {
		m := member(1, "stalled")
		o := observed()
		o.Disk = Disk{State: DiskData, ClusterID: clusterID, MemberID: m.ID, Members: []Member{m}, Running: true}
		o.Views = []View{{From: hostURL(1), ClusterID: clusterID, Members: []Member{m}}}
		c.failure.URL = m.ClientURLs[0]
		o.Failures = []Failure{c.failure}

		if s, _ := StatusOf(host(1), o); s.Slow != c.isSlow {
			t.Errorf("%s: slow = %t, want %t", name, s.Slow, c.isSlow)
		}
	}
}
