package address

import "testing"

// TestOtherNameAtLoopback: a cloned machine still has the line "127.0.1.1 NAME" with the name of the original.
func TestOtherNameAtLoopback(t *testing.T) {
	m := machine("eth0 10.0.0.4/24")
	names := dns{"original": "127.0.1.1", "me": "127.0.1.1", "mine": "10.0.0.4", "other": "10.0.0.2"}
	for list, want := range map[string]string{
		"original,me,other":       "me",
		"original,mine,other":     "mine",
		"original,10.0.0.4,other": "10.0.0.4",
		"original,other":          "original", // as far as the host can tell, this name is an alias
	} {
		hosts := lookUp(t, m, names, list)
		if i := Entry(hosts, ip("10.0.0.4"), ""); i < 0 || hosts[i].Host != want {
			t.Errorf("%s: this host is entry %d, want %s", list, i, want)
		}
	}
}
