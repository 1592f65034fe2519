package statedir

import "testing"

func TestStoredAttempts(t *testing.T) {
	for purpose, want := range map[string]int{"5d41402abc4b2a76": 2, "another": 0} {
		if got := AttemptsFile("testdata/snapshot-attempts.json").Count(purpose); got != want {
			t.Errorf("attempts for %s = %d, want %d", purpose, got, want)
		}
	}
}
