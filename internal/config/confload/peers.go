package confload

import (
	"crypto/tls"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/etcd/client/pkg/v3/tlsutil"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
)

// withPeerAccess makes requests to peer ports present the same certificate as etcd does, unless flags name other files.
// An invalid certificate is skipped, because it must not prevent this host from resuming.
func withPeerAccess(s settings.TLS, etcd etcdconf.Config, o settings.Options) settings.TLS {
	switch files := dialFiles(etcd, etcd.Path); {
	case o.Peer != etcdapi.TLSFiles{}:
	case peerAutoTLS(etcd):
		s.PeerAutoTLS = true
	case files.Cert != "" && files.Check() == nil:
		s.Peer = files
	case files.Cert != "": // etcd 3.4 has no separate client certificate for peers, and runs even if those files are missing
		files.Cert = etcd.Path("peer-cert-file")
		files.Key = etcd.Path("peer-key-file")
		if files.Cert != "" && files.Check() == nil {
			s.Peer = files
		}
	}

	return s
}

// dialFiles returns the TLS files with which etcd connects to its peers. path returns the location of each file on this
// host.
func dialFiles(etcd etcdconf.Config, path func(flag string) string) etcdapi.TLSFiles {
	prefix := "peer-"
	if etcd.Get("peer-client-cert-file") != "" {
		prefix = "peer-client-"
	}
	return etcdapi.TLSFiles{CA: path("peer-trusted-ca-file"), Cert: path(prefix + "cert-file"), Key: path(prefix + "key-file")}
}

// peerAutoTLS reports whether --peer-auto-tls is in effect. etcd ignores the flag if a peer certificate is configured.
func peerAutoTLS(etcd etcdconf.Config) bool {
	on, _ := strconv.ParseBool(etcd.Get("peer-auto-tls")) // etcd exits on any other value
	return on && etcd.Get("peer-cert-file") == "" && etcd.Get("peer-key-file") == ""
}

// dialer returns how etcd connects to its peers. If etcd's settings name no certificate, the --peer-* flags are used. --cert
// is not, because it may be a certificate for elastic-etcd only.
func dialer(etcd etcdconf.Config, o settings.Options, peerURLs []string) *etcdapi.PeerDialer {
	d := etcdapi.PeerDialer{From: sourceAddress(etcd, peerURLs)}
	switch files := dialFiles(etcd, etcd.OnHost); { // a refusal must not be based on a guessed path
	case peerAutoTLS(etcd):
		d.AutoTLS = true
	case files.Cert != "":
		d.TLSFiles = files
		if etcd.Get("peer-client-cert-file") != "" {
			d.ServerCert = etcd.OnHost("peer-cert-file")
			d.ServerKey = etcd.OnHost("peer-key-file")
		}
		d.AllowedCNs = allowedNames(etcd.Get("peer-cert-allowed-cn"))
		d.AllowedHostnames = allowedNames(etcd.Get("peer-cert-allowed-hostname"))
	case o.PeerAutoTLS:
		d.AutoTLS = true
	default:
		d.TLSFiles = o.Peer
	}

	return &d
}

// useEtcdCiphers configures a dialer with etcd's TLS versions and cipher suites. If etcd's settings are not fully
// known, the dialer offers all suites: a refusal must not be based on a guess, and a peer-port probe sends no secret.
func useEtcdCiphers(d *etcdapi.PeerDialer, etcd etcdconf.Config) {
	versions := map[string]uint16{"TLS1.2": tls.VersionTLS12, "TLS1.3": tls.VersionTLS13}
	d.MinVersion = versions[etcd.Get("tls-min-version")]
	d.MaxVersion = versions[etcd.Get("tls-max-version")]
	d.CipherSuites = cipherSuites(etcd)
	if d.CipherSuites == nil && !etcd.IsComplete() {
		for _, s := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
			d.CipherSuites = append(d.CipherSuites, s.ID)
		}
	}
}

// cipherSuites returns etcd's --cipher-suites. Package startcheck reports a name that is unknown.
func cipherSuites(etcd etcdconf.Config) (ids []uint16) {
	for _, name := range settings.SplitList(etcd.Get("cipher-suites")) {
		if id, known := tlsutil.GetCipherSuite(name); known {
			ids = append(ids, id)
		}
	}
	return ids
}

// allowedNames returns the names that --peer-cert-allowed-cn or --peer-cert-allowed-hostname may allow with this value.
// Older releases of etcd read the whole value as one name, commas included.
func allowedNames(setting string) []string {
	if !strings.Contains(setting, ",") {
		return settings.SplitList(setting)
	}
	return append(settings.SplitList(setting), setting)
}

// sourceAddress returns the address from which etcd dials with the feature SetMemberLocalAddr, or nil.
func sourceAddress(etcd etcdconf.Config, peerURLs []string) net.IP {
	on := false
	for _, gate := range settings.SplitList(etcd.Get("feature-gates")) {
		if name, value, _ := strings.Cut(gate, "="); strings.TrimSpace(name) == "SetMemberLocalAddr" {
			on, _ = strconv.ParseBool(strings.TrimSpace(value)) // etcd exits on any other value
		}
	}

	for _, raw := range peerURLs {
		if u, err := url.Parse(raw); on && err == nil {
			if ip := net.ParseIP(u.Hostname()); ip != nil && !ip.IsLoopback() && !ip.IsUnspecified() {
				return ip
			}
		}
	}

	return nil
}
