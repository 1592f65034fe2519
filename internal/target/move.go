package target

import (
	"cmp"
	"context"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/hostcerts"
	"github.com/sttts/elastic-etcd/internal/rotation"
	"github.com/sttts/elastic-etcd/internal/rotation/ask"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// move is what a member has left from before its secret: http, or the files of another CA. The
// operator moves on by removing these settings. One that the cluster still needs is held.
type move struct {
	own     rotation.Settings // the TLS files of another CA in the configuration
	held    rotation.Settings // what has left the configuration, and stays
	early   string            // why, if that is a mistake
	decided bool
}

func (m move) has(flags ...string) bool {
	return slices.ContainsFunc(flags, func(flag string) bool {
		_, own := m.own[flag]
		_, held := m.held[flag]
		return own || held
	})
}

func isPlain(urls string) bool { return strings.Contains(urls, "http://") }

// onlyPlain reports whether the operator has set http, and no https, for a setting.
func (t *Target) onlyPlain(flag string) bool {
	return isPlain(t.Etcd.Explicit(flag)) && !strings.Contains(t.Etcd.Explicit(flag), "https://")
}

// ownFiles returns etcd's settings for the certificates of another CA.
func (t *Target) ownFiles(o settings.Options) rotation.Settings {
	own := rotation.Settings{}
	for _, flag := range slices.Concat(rotation.Certificates, rotation.CAs) {
		value, cert := t.Etcd.Explicit(flag), strings.Replace(flag, "key-file", "cert-file", 1)
		if value != "" && value != "false" && hostcerts.Foreign(t.Etcd.Path(cert)) {
			own[flag] = value
		}
	}
	if len(own) > 0 || t.Name != "" || t.Etcd.File != "" {
		return own
	}
	// A script gives etcd flags that are not known. The files of elastic-etcd show that it has its own.
	if cert := cmp.Or(o.Peer.Cert, o.Client.Cert); cert != "" && hostcerts.Foreign(cert) {
		own["cert-file"], own["peer-cert-file"] = "", ""
	}
	if ca := cmp.Or(o.Peer.CA, o.Client.CA); ca != "" && hostcerts.Foreign(ca) {
		own["trusted-ca-file"], own["peer-trusted-ca-file"] = "", ""
	}
	return own
}

// planMove finds the settings that are held. Only a start lets one go: other commands deal with the
// etcd that runs. peerURLs are those that the operator has set.
func (t *Target) planMove(o settings.Options, peerURLs string) {
	if t.fleet.dir == "" || t.fleet.move.decided {
		return
	}
	m := move{own: t.ownFiles(o), held: rotation.Settings{}, decided: t.fleet.starts}
	defer func() { t.fleet.move = m }()
	last, started := t.fleet.dir.Before()
	if t.fleet.starts && !hasData(t.dataDir(o)) {
		return
	}
	m.held = t.gone(last, m.own, peerURLs)
	cas, err := secret.ReadFile(o.Fleet.SecretFile)
	if !t.fleet.starts || err != nil || started && !m.mayGo(m.held, o) {
		return
	}
	disk, err := new(datadir.Reader).Read(t.dataDir(o), cmp.Or(o.WALDir, t.Etcd.Path("wal-dir")))
	self := slices.IndexFunc(disk.Members, func(other joiner.Member) bool { return other.ID == disk.MemberID })
	if err != nil || self < 0 {
		return
	}
	others := ask.Members(context.Background(), cas, slices.Delete(slices.Clone(disk.Members), self, self+1))
	if !started {
		m.held = t.gone(t.beforeSecret(disk.Members[self], others, m.own), m.own, peerURLs)
		if _, plain := m.held["listen-client-urls"]; plain && peerURLs != "" && o.Fleet.Hosts+o.Fleet.Address == "" {
			m.held["advertise-client-urls"], m.held["listen-client-urls"] = "", "" // a script sets them, or etcd's default does
		}
	}
	unknown := m.unknown(m.held)
	maps.DeleteFunc(m.held, func(flag, _ string) bool { _, is := unknown[flag]; return is })
	m.held, m.early = rotation.Hold(rotation.Move{
		Secrets: cas.IDs(), Gone: m.held, First: !started, ClosesHTTP: o.Fleet.CloseHTTP,
		OwnCertificate: move{own: m.own}.has(rotation.Certificates...),
	}, others)
	maps.Copy(m.held, unknown)
}

// unknown returns the TLS settings that must stay unset while the configuration has files of another
// CA: a port that has never asked for certificates does not begin to.
func (m move) unknown(gone rotation.Settings) rotation.Settings {
	unknown := rotation.Settings{}
	for _, flag := range rotation.CAs {
		if value, is := gone[flag]; is && value == "" && len(m.own) > 0 {
			unknown[flag] = ""
		}
	}
	return unknown
}

// mayGo reports whether the members could let one of the settings go.
func (m move) mayGo(gone rotation.Settings, o settings.Options) bool {
	unknown := m.unknown(gone)
	for flag := range gone {
		if _, stays := unknown[flag]; !stays && (o.Fleet.CloseHTTP || !slices.Contains(rotation.ClientURLs, flag)) {
			return true
		}
	}
	return false
}

// gone returns the settings of the last start that the configuration has nothing for. The two URLs
// of a port go together.
func (t *Target) gone(last, own rotation.Settings, peerURLs string) rotation.Settings {
	gone := rotation.Settings{}
	for flag, value := range last {
		_, isOwn := own[flag]
		set := isOwn || t.Etcd.Explicit(flag) != ""
		switch {
		case slices.Contains(rotation.PeerURLs, flag):
			set = peerURLs != "" || t.Etcd.Explicit("listen-peer-urls") != ""
		case slices.Contains(rotation.ClientURLs, flag):
			set = t.Etcd.Explicit("advertise-client-urls")+t.Etcd.Explicit("listen-client-urls") != ""
		}
		if !set {
			gone[flag] = value
		}
	}
	return gone
}

// beforeSecret returns what etcd had at its last start, as far as its data and the other members show it.
func (t *Target) beforeSecret(self joiner.Member, others rotation.Members, own rotation.Settings) rotation.Settings {
	last := rotation.Settings{}
	peer, client := strings.Join(self.PeerURLs, ","), strings.Join(self.ClientURLs, ",")
	if isPlain(peer) && peer != settings.DefaultPeerURL {
		last["initial-advertise-peer-urls"], last["listen-peer-urls"] = peer, t.listenersFor(self.PeerURLs)
	}
	if isPlain(client) && peer != settings.DefaultPeerURL {
		last["advertise-client-urls"], last["listen-client-urls"] = client, withHTTPS(t.listenersFor(self.ClientURLs))
	}
	hasOwn := move{own: own}.has
	signOwn := slices.ContainsFunc(others, func(m rotation.Member) bool { return !m.PlainPeers && slices.Contains(m.Signs, rotation.OwnCA) })
	for _, prefix := range []string{"", "peer-"} {
		if len(own) == 0 && signOwn && !isPlain(peer) {
			last[prefix+"cert-file"], last[prefix+"trusted-ca-file"] = "", ""
		} else if hasOwn(prefix+"cert-file", prefix+"auto-tls") {
			last[prefix+"trusted-ca-file"] = ""
		}
	}
	return last
}

// listenersFor returns advertised URLs with this host's address in place of names.
func (t *Target) listenersFor(advertised []string) string {
	var all []string
	for _, raw := range advertised {
		u, err := url.Parse(raw)
		if err != nil {
			continue
		}
		if _, err := netip.ParseAddr(u.Hostname()); err != nil && u.Hostname() != "localhost" {
			raw = u.Scheme + "://" + net.JoinHostPort(t.fleet.address.String(), u.Port())
		}
		all = append(all, raw)
	}
	return strings.Join(slices.Compact(all), ",")
}

// withHTTPS adds https to each listener with http. etcd serves both on one port.
func withHTTPS(listeners string) string {
	all := settings.SplitList(listeners)
	for _, raw := range all {
		if secure := strings.Replace(raw, "http://", "https://", 1); !slices.Contains(all, secure) {
			all = append(all, secure)
		}
	}
	return strings.Join(all, ",")
}

// whileMoving takes out of the derived settings what would shut out members or applications that
// have not moved yet, and puts in what is held. ownURL reports that the operator has set the peer URL.
func (t *Target) whileMoving(derived []joiner.Setting, o settings.Options, ownURL bool) (all []joiner.Setting) {
	m := t.fleet.move
	if t.fleet.dir == "" {
		return derived
	}
	// Without --hosts and --address, nothing was derived before the secret either.
	asBefore := ownURL && o.Fleet.Hosts+o.Fleet.Address == "" && (isPlain(o.PeerURLs) || m.has("peer-cert-file", "peer-auto-tls"))
	for _, s := range derived {
		_, held := m.held[s.Flag]
		if !held && !m.excludes(s.Flag) && !(asBefore && strings.HasSuffix(s.Flag, "-urls")) {
			all = append(all, s)
		}
	}
	for _, flag := range slices.Sorted(maps.Keys(m.held)) {
		if m.held[flag] != "" && flag != "initial-advertise-peer-urls" { // that is a part of the decision
			all = append(all, joiner.Setting{Flag: flag, Value: m.held[flag]})
		}
	}
	if i := slices.IndexFunc(all, func(s joiner.Setting) bool { return s.Flag == "listen-client-urls" }); i >= 0 {
		all[i].Value = withHTTPS(all[i].Value)
	}
	return all
}

// excludes reports whether a derived TLS setting does not go with the files of another CA. The rule
// about the common name comes last, because other members' certificates may have any.
func (m move) excludes(flag string) bool {
	prefix := ""
	if strings.HasPrefix(flag, "peer-") {
		prefix = "peer-"
	}
	cert, ca := m.has(prefix+"cert-file", prefix+"auto-tls"), m.has(prefix+"trusted-ca-file")
	switch strings.TrimPrefix(flag, prefix) {
	case "cert-file", "key-file":
		return cert
	case "trusted-ca-file", "client-cert-auth":
		return ca
	case "cert-allowed-cn":
		return cert || ca || m.has("peer-client-cert-file")
	}
	return false
}

// before returns the settings from before the secret with which etcd starts now.
func (t *Target) before(s settings.Settings) rotation.Settings {
	all := rotation.Settings{}
	if peer := strings.Join(s.Policy.PeerURLs, ","); isPlain(peer) {
		all["initial-advertise-peer-urls"], all["listen-peer-urls"] = peer, t.Etcd.Get("listen-peer-urls")
	}
	last, _ := t.fleet.dir.Before()
	if _, was := last["listen-client-urls"]; len(all) > 0 || was && isPlain(t.Etcd.Get("listen-client-urls")) {
		for _, flag := range rotation.ClientURLs {
			all[flag] = t.Etcd.Get(flag)
		}
	}
	maps.Copy(all, t.fleet.move.own)
	maps.Copy(all, t.fleet.move.held)
	return all
}

// ownCAFiles returns the files with another CA that etcd and elastic-etcd read on this host.
func (t *Target) ownCAFiles(o settings.Options) []string {
	files := []string{t.Etcd.Path("trusted-ca-file"), t.Etcd.Path("peer-trusted-ca-file"), o.Client.CA, o.Peer.CA}
	files = slices.DeleteFunc(files, func(file string) bool { return file == "" || !hostcerts.Foreign(file) })
	return slices.Compact(slices.Sorted(slices.Values(files)))
}

// staysPlain reports whether a member with a secret has http at its client port (prefix "") or at its
// peer port.
func (t *Target) staysPlain(o settings.Options, prefix string) bool {
	peers := t.onlyPlain("listen-peer-urls") || o.Given.PeerURLs && isPlain(o.PeerURLs)
	return o.Fleet.SecretFile != "" && (peers || prefix == "" && t.onlyPlain("listen-client-urls"))
}
