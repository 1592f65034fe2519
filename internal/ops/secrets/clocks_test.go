package secrets

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestJudgeClock(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		behind []time.Duration
		want   Clock
	}{
		"alone":              {nil, Clock{}},
		"two agree":          {[]time.Duration{time.Second}, Clock{Known: true}},
		"two differ":         {[]time.Duration{day}, Clock{}},
		"another is wrong":   {[]time.Duration{day, time.Minute}, Clock{Known: true}},
		"this one is wrong":  {[]time.Duration{-day, -day + time.Second}, Clock{true, -day}},
		"all differ":         {[]time.Duration{day, -day}, Clock{}},
		"two against others": {[]time.Duration{day, day, 0}, Clock{}},
	} {
		if got := judgeClock(c.behind); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

// TestMarkClockRejections: this host asks a member for the time only if both use the same secret. That works even if
// the member's clock is off by years.
func TestMarkClockRejections(t *testing.T) {
	const year = 365 * 24 * time.Hour
	signed := func(cas secret.CAs, at time.Time) *membercerts.Host {
		certs := &membercerts.Host{Dir: membercerts.Dir(filepath.Join(t.TempDir(), "tls")), CAs: cas, Names: []string{"127.0.0.1"}, Lifetime: year}
		if _, err := certs.Renew(at); err != nil {
			t.Fatal(err)
		}
		return certs
	}

	ours, _ := secret.New().CA()
	other, _ := secret.New().CA()
	own := signed(secret.CAs{ours}, time.Now())
	for _, c := range []struct {
		ca    *secret.CA
		shift time.Duration
		dated bool
	}{{ours, 0, false}, {ours, -2 * time.Hour, true}, {ours, 9 * year, true}, {other, 9 * year, false}} {
		now := func() time.Time { return time.Now().Add(c.shift) }
		dir := signed(secret.CAs{c.ca}, now()).Dir
		pair, err := tls.LoadX509KeyPair(dir.Path(membercerts.MemberFile), dir.Path(membercerts.MemberKeyFile))
		if err != nil {
			t.Fatal(err)
		}
		member := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Date", now().UTC().Format(http.TimeFormat))
		}))
		member.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, Time: now, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: secret.CAs{ours}.Pool()}
		member.StartTLS()
		rejected := joiner.PeerAnswer{URL: member.URL, Rejects: true, Certificate: own.Dir.Path(membercerts.MemberFile)}
		if got := MarkClockRejections(t.Context(), own, []joiner.PeerAnswer{rejected})[0]; got.Dated != c.dated {
			t.Errorf("a member with the secret %s and a clock shifted by %s: %+v", c.ca.ID, c.shift, got)
		}
		member.Close()
	}
}
