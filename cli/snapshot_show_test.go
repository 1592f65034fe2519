package cli

import "testing"

// TestSizeWithFormerMembers: a member of an earlier cluster does not make the restored one larger.
func TestSizeWithFormerMembers(t *testing.T) {
	at := func(host string) []string { return []string{"http://" + host + ":2380"} }
	found := shownSnapshot{Members: []shownPeer{{1, "n1", at("n1")}, {2, "n2", at("n2")}, {3, "n2", at("n2")}}}
	if got := restoring(found).Members; got != 2 {
		t.Errorf("%d members", got)
	}
}
