package snapring

import "testing"

func TestParseBudget(t *testing.T) {
	for text, want := range map[string]int64{"": DefaultBudget, "500MB": 5e8, "1.5g": 15e8, "2 GiB": 2 << 30, "4": 0, "0GB": 0, "-1GB": 0, "99999999TB": 0} {
		if got, err := ParseBudget(text); got != want || (err == nil) != (want > 0) {
			t.Errorf("%q: got %d, %v", text, got, err)
		}
	}
}
