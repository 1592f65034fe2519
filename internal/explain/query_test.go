package explain

import (
	"testing"
	"time"
)

func TestSince(t *testing.T) {
	now := time.Date(2026, 12, 18, 3, 0, 0, 0, time.FixedZone("CET", 3600))
	for text, want := range map[string]string{
		"2h": "2026-12-18T01:00:00+01:00", "-2h": "2026-12-18T01:00:00+01:00",
		"2026-12-17": "2026-12-17T00:00:00+01:00", "2026-12-17 23:10": "2026-12-17T23:10:00+01:00",
		"2026-12-17T23:10:00Z": "2026-12-17T23:10:00Z",
	} {
		if got, err := ParseSince(text, now); err != nil || got.Format(time.RFC3339) != want {
			t.Errorf("%s: %s, %v, want %s", text, got.Format(time.RFC3339), err, want)
		}
	}
}
