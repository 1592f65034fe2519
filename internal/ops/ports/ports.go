// Package ports checks etcd's ports: that the firewall admits the other hosts, that the ports demand the right
// certificates, and that the JSON gateway works.
package ports

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/sys/firewall"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// ownPortTimeout is how long this host's etcd has to answer. If it does not answer, no warning is logged.
const ownPortTimeout = 2 * time.Second

// WarnOfOpenPorts checks that this host's running etcd enforces the certificate checks that are configured with a
// secret, because etcd silently ignores settings that it does not know. The check presents a certificate that a
// correctly configured peer port rejects, and etcd logs each rejection. So this must not be called from a timer.
// trustsPeerPort, a result of RunsWithPeerCheck, omits that check.
func WarnOfOpenPorts(ctx context.Context, log logrus.FieldLogger, own settings.Settings, o joiner.Observation,
	trustsPeerPort bool,
) {
	s, _ := joiner.StatusOf(own.Policy, o)
	m := s.Own()
	if m.Health.Reached == "" || !own.IssuesCertificates() { // an etcd that hangs would only use up the timeout
		return
	}

	ctx, cancel := context.WithTimeout(ctx, ownPortTimeout)
	defer cancel()
	etcd, dialer := own.EtcdConf, etcdconn.NewDialer(s)
	// During a migration to a secret, the settings omit these checks on purpose.
	if etcd.Get("trusted-ca-file") != "" {
		if url, answers, askedForCertificate := tryPort(ctx, dialer, m.ClientURLs, own.CAs.ClientTLS(secret.Admin())); answers && !askedForCertificate {
			logrole.Warnf(log, "the client port %s asks for no certificate: "+
				"the running etcd lacks trusted-ca-file and client-cert-auth; %s", url, restartHint)
		}
	}

	if etcd.Get("peer-cert-allowed-cn") != "" && !trustsPeerPort {
		if url, answers, _ := tryPort(ctx, dialer, m.PeerURLs, own.CAs.ClientTLS(secret.Client("elastic-etcd"))); answers {
			logrole.Warnf(log, "the peer port %s admits the certificate of an application, "+
				"which can read and change all data there: the running etcd lacks peer-cert-allowed-cn; %s",
				url, restartHint)
		}
	}
}

var restartHint = advice.Of("run `elastic-etcd check-config`, " +
	"and restart etcd with the settings that elastic-etcd supplies")

// tryPort sends a request to the first https URL. It reports whether the server answered, and whether it asked for a
// client certificate.
func tryPort(ctx context.Context, dialer etcdconn.Dialer, urls []string, config *tls.Config) (url string, answers, askedForCertificate bool) {
	i := slices.IndexFunc(urls, func(u string) bool { return strings.HasPrefix(u, "https://") })
	if i < 0 {
		return "", false, false
	}

	var wanted atomic.Bool
	getCertificate := config.GetClientCertificate
	config.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		wanted.Store(true)
		return getCertificate(request)
	}

	transport := &http.Transport{
		TLSClientConfig:   config,
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, address string) (net.Conn, error) { return dialer.Dial(ctx, address) },
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, urls[i]+"/version", nil)
	if err != nil {
		return urls[i], false, false
	}

	response, err := transport.RoundTrip(request)
	if err != nil {
		return urls[i], false, false
	}

	response.Body.Close()
	return urls[i], true, wanted.Load()
}

// NewProber returns a client that presents an application's certificate where possible, because the JSON gateway rejects
// the admin certificate while auth is enabled.
func NewProber(s settings.Settings) serving.Prober {
	ownTLS := s.ClientTLS.Clone()
	if ownTLS == nil {
		ownTLS, _ = s.Client.Load() // host.New has already reported any error, and nil means the system's CAs
	}

	if ownTLS != nil && len(s.CipherSuites) > 0 {
		ownTLS.CipherSuites = slices.Clone(s.CipherSuites)
		for _, suite := range tls.CipherSuites() {
			ownTLS.CipherSuites = append(ownTLS.CipherSuites, suite.ID)
		}
	}

	if ownTLS == nil || !s.IssuesCertificates() {
		return serving.Client{Identities: []*tls.Config{ownTLS}}
	}

	application := ownTLS.Clone()
	application.GetClientCertificate = s.CAs.ClientTLS(secret.Client("elastic-etcd")).GetClientCertificate
	return serving.Client{Identities: []*tls.Config{application, ownTLS}}
}

// DeadGateways returns the members whose JSON gateway Patroni cannot use, each with the reason. It returns nothing if
// the cluster has no Patroni keys, and searches for those keys only if a gateway is broken.
func DeadGateways(ctx context.Context, prober serving.Prober, keys patroni.Store, s joiner.Status) map[joiner.ID]string {
	if !s.Quorum || s.Cluster.API != "v3" {
		return nil
	}
	dead := serving.DeadGateways(ctx, prober, s.Cluster.Members)
	if len(dead) == 0 || !patroni.HasKeys(ctx, keys, s.Cluster.ID) {
		return nil
	}
	return dead
}

// InspectFirewall returns the firewall rules that block other hosts from reaching this host's etcd. members may be
// nil.
func InspectFirewall(ctx context.Context, s settings.Settings, members []joiner.Member) []firewall.Finding {
	if !firewall.IsReadable() {
		return nil
	}
	listens := slices.Concat(PeerListenURLs(s), listenURLs(s, "listen-client-urls", s.OwnClientURLs), listenURLs(s, "listen-client-http-urls", nil))
	return firewall.Runner(firewall.Exec).Inspect(ctx, firewall.TrafficOf(ctx, listens, s.Policy.PeerURLs, peersToAdmit(s, members)))
}

// HealthCheckURLs returns the URLs at which etcd can answer the health check of an auto-scaling group (--group). They
// exclude https, because a load balancer has no client certificate.
func HealthCheckURLs(s settings.Settings) []string {
	notPlain := func(url string) bool { return !strings.HasPrefix(url, "http://") }
	return slices.DeleteFunc(settings.SplitList(s.EtcdConf.Get("listen-metrics-urls")), notPlain)
}

// HealthCheckWarnings returns a warning for each firewall that blocks the health check of this host's group. The address
// of the checker is unknown, so a rule that admits any network counts as admitting it.
func HealthCheckWarnings(ctx context.Context, s settings.Settings) (warnings []string) {
	if !s.Policy.Group || !firewall.IsReadable() {
		return nil
	}
	for _, f := range firewall.Runner(firewall.Exec).Inspect(ctx, firewall.TrafficOf(ctx, HealthCheckURLs(s), s.Policy.PeerURLs, nil)) {
		warnings = append(warnings, f.HealthCheckWarning().String())
	}
	return warnings
}

// peersToAdmit returns the peer URLs that the firewall must admit. It takes them from members, from --hosts or from
// the data directory, in that order of preference. The peers must be known, because otherwise a rule for an unrelated
// network, such as podman's, would be mistaken for one that admits them.
func peersToAdmit(s settings.Settings, members []joiner.Member) (urls []string) {
	switch {
	case len(members) > 0:
	case len(s.Sources.Listed) > 0:
		return s.Sources.Listed
	case s.Policy.DataDir != "":
		disk, _ := datadir.Read(s.Policy.DataDir, s.Policy.WALDir) // unreadable data simply lists no members
		members = disk.Members
	}
	for _, m := range members {
		urls = append(urls, m.PeerURLs...)
	}
	return urls
}

// PeerListenURLs returns the URLs at which this host's etcd listens for other members.
func PeerListenURLs(s settings.Settings) []string {
	return listenURLs(s, "listen-peer-urls", s.Policy.PeerURLs)
}

// listenURLs returns the URLs in one of etcd's listen flags. If the flag's value is unknown, it returns the advertised
// URLs instead.
func listenURLs(s settings.Settings, flag string, advertised []string) []string {
	return strings.Split(cmp.Or(s.EtcdConf.Get(flag), strings.Join(advertised, ",")), ",")
}
