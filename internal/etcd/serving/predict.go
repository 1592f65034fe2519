package serving

import (
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
)

// Listeners returns the URLs at which an etcd with these settings listens for clients.
func Listeners(etcd etcdconf.Config) []string {
	return slices.Concat(urlsOf(etcd, "listen-client-urls"), urlsOf(etcd, "listen-client-http-urls"))
}

func urlsOf(etcd etcdconf.Config, flag string) []string {
	return dialableURLs(strings.Split(etcd.Get(flag), ","))
}

// predictLosses returns the endpoints that a start with these settings is certain to lose.
func predictLosses(served []Endpoint, next etcdconf.Config) (lost []Loss) {
	if !next.IsFullyAnalyzed() {
		return nil
	}
	for _, e := range served {
		why := ""
		switch e.API {
		case Gateway:
			why = whyNoGateway(e, next)
		case V2:
			why = whyNoV2(next)
		}
		if why != "" {
			lost = append(lost, Loss{e, why})
		}
	}
	return lost
}

func isOff(etcd etcdconf.Config, flag string) bool {
	on, err := strconv.ParseBool(etcd.Get(flag))
	return err == nil && !on
}

func whyNoGateway(e Endpoint, next etcdconf.Config) string {
	const flag = "enable-grpc-gateway"
	is34 := next.Release.Known() && next.Release.Minor == 4
	certificate, _ := next.Lookup("cert-file") // if the certificate is from the secret, elastic-etcd enables the gateway in the file
	switch {
	case isOff(next, flag):
		return flag + " is off"
	case is34 && next.File != "" && next.Get(flag) == "" && certificate.From != etcdconf.Derived:
		return "etcd 3.4 with a configuration file needs " + flag + ": true"
	case e.Unverified: // the gateway may be broken already
		return ""
	}
	return whyCannotDialItself(next)
}

func whyNoV2(next etcdconf.Config) string {
	if isOff(next, "enable-v2") {
		return "enable-v2 is off"
	}
	return ""
}

// whyCannotDialItself detects a certificate that is valid only for servers. The gateway connects to its own member as
// a gRPC client, and presents that certificate.
func whyCannotDialItself(next etcdconf.Config) string {
	listeners := urlsOf(next, "listen-client-urls")
	onlyTLS := len(listeners) > 0 && !slices.ContainsFunc(listeners, func(url string) bool { return strings.HasPrefix(url, "http:") })
	if !onlyTLS || next.Get("trusted-ca-file") == "" || next.Get("client-cert-file") != "" || !next.IsComplete() {
		return ""
	}
	text, _ := boundedfile.Read(next.OnHost("cert-file")) // the check of the next start reports a file that cannot be read
	block, _ := pem.Decode(text)
	if block == nil {
		return ""
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil || len(cert.ExtKeyUsage) == 0 {
		return ""
	}
	if slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageClientAuth) || slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageAny) {
		return ""
	}
	return "it connects to its own member with " + next.Get("cert-file") + ", which lacks the extended key usage clientAuth"
}
