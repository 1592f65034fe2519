package secrets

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

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/util/certfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	clockTimeout = 2 * time.Second
	maxClocks    = 16 // a member list could be forged, so limit the requests
)

// Clock is the result of comparing this host's clock with those of the other members.
type Clock struct {
	// Known reports that a majority of the clocks, and at least two, agree. This host's clock is among those compared.
	Known bool
	// Behind is how far this host's clock is behind that majority. It is 0 if the difference is small enough for
	// certificates.
	Behind time.Duration
}

// Now returns the current time according to the majority of the members.
func (c Clock) Now() time.Time { return time.Now().Add(c.Behind) }

// Err returns a temporary error if this host's clock is wrong.
func (c Clock) Err() error {
	if c.Behind == 0 {
		return nil
	}
	return exit.NotNow(fmt.Errorf("this host's clock shows %s, but the clocks of the other members show %s: correct the clock",
		formatTime(time.Now()), formatTime(c.Now())))
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// judgeClock finds the time on which a majority of the clocks agree. The slice has one element for each other member
// that answered, which says how far this host's clock is behind that member's.
func judgeClock(behind []time.Duration) Clock {
	all := append([]time.Duration{0}, behind...)
	for _, candidate := range all {
		differs := func(d time.Duration) bool { return d < candidate-secret.Backdate/2 || d > candidate+secret.Backdate/2 }
		if agree := len(filter.Drop(all, differs)); agree > 1 && 2*agree > len(all) {
			return Clock{Known: true, Behind: candidate}
		}
	}
	return Clock{}
}

// CompareClocks compares the clock of the host at ownPeerURLs with those of the other members.
func CompareClocks(ctx context.Context, cas secret.CAs, ownPeerURLs []string, members []joiner.Member) Clock {
	var mu sync.Mutex
	var all sync.WaitGroup
	var behind []time.Duration
	for _, m := range members[:min(len(members), maxClocks)] {
		if len(m.PeerURLs) == 0 || slices.Equal(m.PeerURLs, ownPeerURLs) {
			continue
		}
		all.Go(func() {
			if memberTime, err := timeAt(ctx, cas, m.PeerURLs[0]); err == nil {
				mu.Lock()
				defer mu.Unlock()
				behind = append(behind, time.Until(memberTime))
			}
		})
	}

	all.Wait()
	return judgeClock(behind)
}

// timeAt returns the Date header of a response from a peer port. It accepts only a member certificate that was signed
// with the secret, but ignores the certificate's validity period, because this host's clock may be wrong.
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
		return time.Time{}, errors.New("the peer URL has no TLS, so its answer cannot be trusted")
	}

	response, err := (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return time.Time{}, err
	}
	defer response.Body.Close()

	return http.ParseTime(response.Header.Get("Date"))
}

// MarkClockRejections marks each rejection of this host's certificate that happened because the certificate is not
// valid at the time on the rejecting member's clock. The TLS alert is not enough to find these: it may be lost, and an
// etcd built with Go before 1.21 does not name the cause.
func MarkClockRejections(ctx context.Context, certs *membercerts.Host, answers []joiner.PeerAnswer) []joiner.PeerAnswer {
	for i, a := range answers {
		if !a.Rejects || certs == nil || a.Certificate != certs.Dir.Path(membercerts.MemberFile) {
			continue
		}
		ownCert := certs.Dir.Certificate(membercerts.MemberFile)
		memberTime, err := timeAt(ctx, certs.CAs, a.URL)
		if ownCert == nil || err != nil || certfile.InDate(ownCert, memberTime) == nil {
			continue
		}
		answers[i].Dated = true
		answers[i].Error = fmt.Sprintf("it is valid from %s to %s, but that member's clock shows %s (this host's clock: %s)",
			formatTime(ownCert.NotBefore), formatTime(ownCert.NotAfter), formatTime(memberTime), formatTime(time.Now()))
	}

	return answers
}
