package format

import "testing"

// TestPrintable: untrusted text cannot start a new line.
func TestPrintable(t *testing.T) {
	if got := Printable("a\nb\x1b[2J\u202eü\x00"); got != `a\nb\x1b[2J\u202eü\x00` {
		t.Errorf("got %q", got)
	}
}

func TestMeant(t *testing.T) {
	known := []string{"status", "plan", "promote", "discovery"}
	for name, want := range map[string]string{"stauts": "status", "paln": "plan", "promot": "promote", "discovry": "discovery", "bogus": "", "x": "", "": ""} {
		if want != "" {
			want = ": did you mean " + want + "?"
		}
		if got := Suggestion("", name, known); got != want {
			t.Errorf("%q: %q, want %q", name, got, want)
		}
	}

	if got := Suggestion("-", "o", []string{"v"}); got != "" {
		t.Errorf("of one letter: %q", got)
	}

	if got := Suggestion("ETCD_", "ETCD_NAM", []string{"ETCD_V", "ETCD_NAME"}); got != ": did you mean ETCD_NAME?" {
		t.Errorf("with a prefix: %q", got)
	}
}
