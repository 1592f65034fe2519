package timespec

import (
	"strings"
	"testing"
	"time"
)

func TestSurprisingReadingsAreNamed(t *testing.T) {
	monday := time.Date(2026, 3, 9, 11, 53, 0, 0, time.FixedZone("CET", 3600))
	for text, want := range map[string]string{
		"11:56":        "YESTERDAY, Sun 2026-03-08 11:56:00 CET",
		"11:00 UTC":    "YESTERDAY, Sun 2026-03-08 11:00:00 UTC, because it is only Mon 2026-03-09 10:53:00 UTC",
		"Mon 11:56":    "A WEEK AGO, Mon 2026-03-02",
		"Mar 10 09:00": "A YEAR AGO, Mon 2025-03-10",
		"1153":         "REVISION 1153, and not a time; for the time, write --at=11:53",
		"900":          "--at=09:00",
		"115307":       "--at=11:53:07",
		"20260308":     "--at=2026-03-08T00:00:00",
		"1773000000":   "--at=@1773000000",
	} {
		if got := WarnOfEarlierDay("at", text, monday) + WarnOfRevision("at", text, monday); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}

	for _, text := range []string{"", "now", "24h", "7d", "11:53", "yesterday 11:56", "Sun 11:56", "Dec 30", "2026-03-08 11:56", "59", "1175", "12345", "x"} {
		if got := WarnOfEarlierDay("at", text, monday) + WarnOfRevision("at", text, monday); got != "" {
			t.Errorf("%s: %s", text, got)
		}
	}
}
