package joiner

import "testing"

// TestIsBack: a host may reboot again once its member has caught up, or if it has no member.
func TestIsBack(t *testing.T) {
	for input, want := range map[string]bool{
		"host n3\ndata of=n3 running\ncluster n1=healthy n2=healthy n3=healthy":              true,
		"host n3\ndata of=n3\ncluster n1=healthy n2=healthy n3=silent":                       false,
		"host n3\ndata of=n3 running\nanswer n1 n1=healthy n2=dead n3=dead":                  false,
		"host n3 data-dir-of-unit\nfresh":                                                    true,
		"host n3\nfresh":                                                                     false,
		"host n4 data-dir-of-unit\nfresh\ncluster n1=healthy n2=healthy n3=healthy":          true,
		"host n3 data-dir-of-unit announces\nfresh\ncluster n1=healthy n2=healthy n3=silent": false,
		"host n3 data-dir-of-unit\ndata of=n3 running\nanswer n1 n1=dead n2=dead n3=healthy": false,
	} {
		p, o := readScene(t, input)
		if back, why := IsBack(p, o); back != want || !back && why.Text == "" {
			t.Errorf("%s\n%v: %s", input, back, why.Text)
		}
	}
}
