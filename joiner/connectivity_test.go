package joiner

import "testing"

// TestToleranceWithPartitions: the tolerance holds whichever voters fail.
func TestToleranceWithPartitions(t *testing.T) {
	const three, five = "n1=healthy n2=healthy n3=healthy", "n1=healthy n2=healthy n3=healthy n4=healthy n5=healthy"
	for name, c := range map[string]struct {
		members, disconnected string
		want                  int
	}{
		"one of three is closed":                      {three, "n1=n3 n2=n3", 1},
		"two of three are closed":                     {three, "n1=(n2, n3)", 0},
		"an observer reaches only one":                {"n1=healthy n2=unreached n3=unreached", "n1=none", 1},
		"an observer misses a closed and an open one": {"n1=healthy n2=unreached n3=unreached", "n1=n2", 1},
		"two of five are closed":                      {five, "n1=(n4, n5) n2=(n4, n5) n3=(n4, n5)", 2},
		"three of five are closed":                    {five, "n1=(n3, n4, n5) n2=(n3, n4, n5)", 1},
		"four of five are closed":                     {five, "n1=(n2, n3, n4, n5)", 0},
		"two of five are partitioned":                 {five, "n1=none n2=n3 n3=n2", 2},
		"one of five reaches only the leader":         {five, "n1=none n2=(n3, n4, n5) n3=n2 n4=n2 n5=n2", 1},
	} {
		s, _ := StatusOf(readScene(t, "cluster "+c.members+"\ndisconnected "+c.disconnected))
		if s.Tolerance != c.want {
			t.Errorf("%s: %d may fail, want %d", name, s.Tolerance, c.want)
		}
	}
}
