package transcript

import "testing"

func TestComparisons(t *testing.T) {
	for name, c := range map[string]struct {
		want, got       string
		same, contained bool
	}{
		"a longer time wraps": {"done in 9.9 s", "done in\n10.1 s", true, true},
		"more progress":       {"done", "12:00:00.000 info    waiting\ndone", true, true},
		"another revision":    {"9 delete /a (undo with --at=8)", "10 delete /a (undo with --at=9)", true, true},
		"another layout":      {"n1  ok", "n1 ok", false, true},
		"a warning":           {"done", "warning: slow\ndone", false, true},
		"another count":       {"3 of 3 voters", "2 of 3 voters", false, false},
		"another order":       {"healthy\ncluster", "cluster\nhealthy", false, false},
		"a failure":           {"done", "done\n[exit status 1]", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			if got := IsSame(c.want, c.got); got != c.same {
				t.Errorf("IsSame = %t, want %t", got, c.same)
			}
			if got := IsContained(c.want, c.got); got != c.contained {
				t.Errorf("IsContained = %t, want %t", got, c.contained)
			}
		})
	}
}
