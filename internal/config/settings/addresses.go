package settings

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// endpoints returns --endpoints as URLs. A bare address gets --client-port if it has no port, and
// https if client TLS files are given or this host's etcd advertises https.
func (o Options) endpoints() []string {
	secure := func(u string) bool { return strings.HasPrefix(u, "https://") }
	scheme := "http://"
	if o.Client != (etcdapi.TLSFiles{}) || o.Fleet.SecretFile != "" || slices.ContainsFunc(o.OwnClientURLs, secure) {
		scheme = "https://"
	}
	list := SplitList(o.Sources.Endpoints)
	for i, address := range list {
		if !strings.Contains(address, "://") {
			list[i] = scheme + withPort(address, o.Sources.ClientPort)
		}
	}
	return list
}

// withPort adds a port to an IP address or a host name. It leaves anything else as it is.
func withPort(address string, port int) string {
	if ip, err := netip.ParseAddr(strings.Trim(address, "[]")); err == nil {
		return net.JoinHostPort(ip.String(), strconv.Itoa(port))
	}
	if strings.ContainsAny(address, ":/@") {
		return address
	}
	return net.JoinHostPort(address, strconv.Itoa(port))
}

// peerScheme returns the scheme for a peer address that has none. It is the scheme of this host's peer URL. On a host
// without a peer URL, it is https if any TLS setting is given.
func (s Settings) peerScheme() string {
	usesTLS := s.SecretMode == SecretIssues || s.Client != etcdapi.TLSFiles{} || s.Peer != etcdapi.TLSFiles{} || s.PeerAutoTLS
	if !s.Policy.Announces && usesTLS {
		return "https"
	}
	scheme, _, _ := strings.Cut(s.Policy.PeerURLs[0], "://")
	return scheme
}

// peerFiles returns the files for requests to peer ports. If a certificate is given for them and no
// CA, --cacert verifies them.
func (o Options) peerFiles() etcdapi.TLSFiles {
	files := o.Peer
	if files.Cert != "" {
		files.CA = cmp.Or(files.CA, o.Client.CA)
	}
	return files
}

func readPeerProxy(value string) (proxyenv.Mode, error) {
	switch mode := proxyenv.Mode(value); mode {
	case "", proxyenv.Auto, proxyenv.Yes, proxyenv.No:
		return mode, nil
	}
	return "", exit.Usagef("--peer-proxy=%s is not auto, yes or no", value).About("peer-proxy")
}

// ProxyFacts returns the URLs that an etcd with the configuration c dials. The caller must add that etcd's proxy
// variables.
func (s Settings) ProxyFacts(o joiner.Observation, c joiner.EtcdConfig) proxyenv.Facts {
	peers := slices.Clone(s.Policy.PeerURLs) // representative of members that join later
	for _, m := range o.Disk.Members {
		peers = append(peers, m.PeerURLs...)
	}
	for _, p := range c.InitialCluster {
		peers = append(peers, p.URLs...)
	}
	slices.Sort(peers)
	return proxyenv.Facts{Mode: s.PeerProxy, Peers: slices.Compact(peers), Gateway: proxyenv.Gateway(SplitList(s.EtcdConf.Get("listen-client-urls")))}
}
