package joiner

import (
	"strings"
	"testing"
)

// TestNotInSnapshot: a snapshot lacks keys that exist, and none that were deleted.
func TestNotInSnapshot(t *testing.T) {
	if text := (V2Data{Keys: []string{"/service"}}).NotInSnapshot(); !strings.Contains(text, `"/service"`) {
		t.Errorf("of a key: %q", text)
	}
	if text := (V2Data{Saved: true, Logged: true}).NotInSnapshot(); text != "" {
		t.Errorf("of deleted keys: %q", text)
	}
}

// TestSkippedClientURLs lets a member on etcd 3.7 stop, although it has skipped the client URLs of a member on 3.5.
func TestSkippedClientURLs(t *testing.T) {
	for name, c := range map[string]struct {
		change func(own, old *Member)
		may    bool
	}{
		"it is caught up":          {func(_, _ *Member) {}, true},
		"it is behind":             {func(_, old *Member) { old.Health.Following = false }, false},
		"it does not answer":       {func(_, old *Member) { old.Health.Reached = "" }, false},
		"it writes no old entries": {func(_, old *Member) { old.Version = Version{3, 6} }, false},
		"no member skips them":     {func(own, _ *Member) { own.Details.Version = "3.7.3" }, false},
	} {
		t.Run(name, func(t *testing.T) {
			skewed := cluster("healthy healthy healthy")
			own, old := &skewed.Members[0], &skewed.Members[2]
			own.Version = Version{3, 7}
			own.Details.Version = "3.7.5"
			old.Version = Version{3, 5}
			old.ClientURLs = nil
			c.change(own, old)

			s, _ := StatusOf(host(1), hasData(1, skewed))
			if may, why := s.MayStop(); may != c.may {
				t.Errorf("MayStop() = %t (%s), want %t", may, why, c.may)
			}
		})
	}
}
