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
			o.Disk = Disk{State: DiskData, ClusterID: clusterID, MemberID: founderID(1)}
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
