package joiner

import (
	"strings"
	"testing"
	"time"
)

func TestHours(t *testing.T) {
	for _, c := range []struct{ window, in, out string }{
		{"", "0s 12h 23h59m", ""},
		{"0-24", "0s 12h 23h59m", ""},
		{"2-5", "2h 4h59m59s 26h", "1h59m59s 5h 14h"},
		{"22:30-04:00", "22h30m 23h59m 0s 3h59m 24h1m", "22h29m 4h 12h"},
		{"22-0", "22h 23h59m", "0s 21h"},
	} {
		h, err := ParseHours(c.window)
		if again, _ := ParseHours(h.String()); err != nil || again != h {
			t.Fatalf("%q is read as %q, and that as %q: %v", c.window, h, again, err)
		}
		for want, times := range map[bool]string{true: c.in, false: c.out} {
			for text := range strings.FieldsSeq(times) {
				if at, _ := time.ParseDuration(text); h.has(Duration(at)) != want {
					t.Errorf("%q has %s: want %v", c.window, text, want)
				}
			}
		}
	}
	for _, bad := range []string{"2", "2-", "-5", "2-25", "24-2", "2-5-7", "2:60-5", "3-3", "night"} {
		if h, err := ParseHours(bad); err == nil {
			t.Errorf("%q is read as %q", bad, h)
		}
	}
}
