package render

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestAuthMetrics(t *testing.T) {
	for _, c := range []struct {
		state    joiner.AuthState
		declined bool
		want     string
	}{{joiner.AuthOn, false, "1"}, {joiner.AuthOn, true, "1"}, {joiner.AuthOff, false, "0"}, {joiner.AuthDue, false, "0"}, {joiner.AuthOff, true, ""}, {"", false, ""}} {
		text, err := MetricsText(AuthMetrics(c.state, c.declined))
		if _, got, _ := strings.Cut(string(text), "\nelastic_etcd_auth_enabled "); err != nil || strings.TrimSpace(got) != c.want {
			t.Errorf("%+v: %s, %v", c, text, err)
		}
	}
}

func TestLoginsText(t *testing.T) {
	got := LoginsText(joiner.KeptLogins{TTL: time.Hour, Bytes: 1 << 27, BytesAtTTL: 1 << 33})
	if want := "keeps each token for 3600 seconds"; !strings.Contains(got, want) {
		t.Errorf("LoginsText() = %q, want %q in it", got, want)
	}
}
