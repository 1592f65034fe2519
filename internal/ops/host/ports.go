package host

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconn"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/joiner"
)

// portPatience is how long the own etcd may take to answer. If it does not answer, there is no warning.
const portPatience = 2 * time.Second

// WarnOfOpenPorts checks that the running etcd of this host enforces the rules that come with the
// secret, because etcd silently ignores settings that it does not know. A correct peer port logs the
// rejected connection, so a timer must not call this.
func (h *Host) WarnOfOpenPorts(ctx context.Context, o joiner.Observation) {
	s, _ := joiner.StatusOf(h.Settings.Policy, o)
	own := slices.IndexFunc(s.Cluster.Members, func(m joiner.Member) bool { return m.ID == s.Self })
	if own < 0 || h.Settings.CAs == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, portPatience)
	defer cancel()
	m, etcd, dialer := s.Cluster.Members[own], h.Settings.EtcdConf, etcdconn.For(s)
	// On the way onto a secret, the settings lack these rules on purpose.
	if etcd.Get("trusted-ca-file") != "" {
		if url, answers, asked := tryPort(ctx, dialer, m.ClientURLs, h.Settings.CAs.ClientTLS(secret.Admin())); answers && !asked {
			h.Reporter.Log.Warnf("the client port %s asks for no certificate: the running etcd lacks trusted-ca-file and client-cert-auth; %s", url, startAnew)
		}
	}
	if etcd.Get("peer-cert-allowed-cn") != "" {
		if url, answers, _ := tryPort(ctx, dialer, m.PeerURLs, h.Settings.CAs.ClientTLS(secret.Client("elastic-etcd"))); answers {
			h.Reporter.Log.Warnf("the peer port %s admits the certificate of an application, which can read and change all data there: the running etcd lacks peer-cert-allowed-cn; %s", url, startAnew)
		}
	}
}

const startAnew = "run elastic-etcd check-config, and restart etcd with the settings that elastic-etcd gives it"

// tryPort sends a request to the first of the URLs that has https. It reports whether the server
// answers, and whether it has asked for the certificate of config.
func tryPort(ctx context.Context, dialer etcdconn.Dialer, urls []string, config *tls.Config) (url string, answers, asked bool) {
	i := slices.IndexFunc(urls, func(u string) bool { return strings.HasPrefix(u, "https://") })
	if i < 0 {
		return "", false, false
	}
	var wanted atomic.Bool
	sign := config.GetClientCertificate
	config.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		wanted.Store(true)
		return sign(request)
	}
	transport := &http.Transport{
		TLSClientConfig: config, DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) { return dialer.Dial(ctx, address) },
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
