package joiner

import "testing"

// TestShutOut: a user without the role root can inspect a cluster, but cannot save a snapshot.
func TestShutOut(t *testing.T) {
	const cluster = "cluster n1=healthy n2=healthy n3=healthy"
	for input, want := range map[string]struct{ looks, saves Reason }{
		cluster:                                 {},
		cluster + "\ndenied reason=auth-failed": {"", AuthFailed},
		cluster + "\ndenied reason=auth-failed intent": {AuthFailed, AuthFailed},
		"failure n1 auth-required of=ours named":       {AuthRequired, AuthRequired},
	} {
		p, o := readScene(t, "host n1\ndata of=n1 running\n"+input)
		looks, shut := ShutOut(p, o)
		saves, refused := NotRoot(p, o, "save a snapshot")
		if looks.Reason != want.looks || saves.Reason != want.saves || shut != (want.looks != "") || refused != (want.saves != "") {
			t.Errorf("%s\n%q and %q, want %+v", input, looks.Reason, saves.Reason, want)
		}
	}
}
