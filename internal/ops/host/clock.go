package host

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/certfile"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	clockTimeout = 2 * time.Second
	maxClocks    = 16 // lists of members may be forged
)

// Clock is what the other members say of this host's clock.
type Clock struct {
	// Known reports that most clocks agree, counting this host's and at least one other.
	Known bool
	// Behind is how far this host's clock is behind those. It is 0 if certificates tolerate that.
	Behind time.Duration
}

// Now returns the time of most members.
func (c Clock) Now() time.Time { return time.Now().Add(c.Behind) }

// Err returns a temporary error if this host's clock is wrong.
func (c Clock) Err() error {
	if c.Behind == 0 {
		return nil
	}
	return exit.NotNow(fmt.Errorf("this host's clock shows %s, and those of the other members %s: correct the clock", stamp(time.Now()), stamp(c.Now())))
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// judgeClock finds the time on which most clocks agree. behind says how far this host's clock is
// behind that of each other member that has answered.
func judgeClock(behind []time.Duration) Clock {
	all := append([]time.Duration{0}, behind...)
	for _, candidate := range all {
		differs := func(d time.Duration) bool { return d < candidate-secret.Backdate/2 || d > candidate+secret.Backdate/2 }
		if agree := len(slices.DeleteFunc(slices.Clone(all), differs)); agree > 1 && 2*agree > len(all) {
			return Clock{Known: true, Behind: candidate}
		}
	}
	return Clock{}
}

// AskClocks compares this host's clock with those of the members, without its own one.
func (h *Host) AskClocks(ctx context.Context, members []joiner.Member) Clock {
	var mu sync.Mutex
	var all sync.WaitGroup
	var behind []time.Duration
	for _, m := range members[:min(len(members), maxClocks)] {
		if len(m.PeerURLs) == 0 || slices.Equal(m.PeerURLs, h.Settings.Policy.PeerURLs) {
			continue
		}
		all.Go(func() {
			if there, err := timeAt(ctx, h.Settings.CAs, m.PeerURLs[0]); err == nil {
				mu.Lock()
				defer mu.Unlock()
				behind = append(behind, time.Until(there))
			}
		})
	}
	all.Wait()
	return judgeClock(behind)
}

// timeAt returns the date in the answer of a peer port. Only a member's certificate from the secret
// counts, whatever its dates are by this host's clock.
func timeAt(ctx context.Context, cas secret.CAs, peerURL string) (time.Time, error) {
	config := cas.ClientTLS(secret.Member())
	config.InsecureSkipVerify = true // VerifyConnection verifies instead
	config.VerifyConnection = func(state tls.ConnectionState) error {
		cert := state.PeerCertificates[0]
		if cas.SignerOf(cert) == nil || !slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageServerAuth) {
			return errors.New("the certificate is not that of a member")
		}
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, clockTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, peerURL+"/version", nil)
	if err != nil {
		return time.Time{}, err
	}
	if req.URL.Scheme != "https" {
		return time.Time{}, errors.New("anybody could answer without TLS")
	}
	answer, err := (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return time.Time{}, err
	}
	defer answer.Body.Close()
	return http.ParseTime(answer.Header.Get("Date"))
}

// blameClocks marks the rejections that the dates of this host's certificate explain, by the clock of
// the member. The member's alert may be lost, and an etcd built with Go before 1.21 names no cause.
func (h *Host) blameClocks(ctx context.Context, answers []joiner.PeerAnswer) []joiner.PeerAnswer {
	certs := h.Settings.Certs
	for i, a := range answers {
		if !a.Rejects || certs == nil || a.Certificate != certs.Dir.Path(membercerts.MemberFile) {
			continue
		}
		own := certs.Dir.Certificate(membercerts.MemberFile)
		there, err := timeAt(ctx, certs.CAs, a.URL)
		if own == nil || err != nil || certfile.InDate(own, there) == nil {
			continue
		}
		answers[i].Dated = true
		answers[i].Error = fmt.Sprintf("it is valid from %s to %s, but that member's clock shows %s (this host's clock: %s)", stamp(own.NotBefore), stamp(own.NotAfter), stamp(there), stamp(time.Now()))
	}
	return answers
}
