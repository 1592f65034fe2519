package confload

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/trustprobe"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/joiner"
)

// migration describes the settings that a member still has from before it was given a secret: plain HTTP, or certificates
// from another CA. The operator migrates by removing these settings from the configuration. A removed setting that the
// cluster still depends on is retained: rotation.RetainedSettings keeps it until all other members trust the secret,
// and a CA until none of them has a certificate from it any more.
//
// A rotation.Settings maps flags of etcd to their values. An empty value means that elastic-etcd must not derive that
// flag, because the operator sets it elsewhere, as in a script, or it has to stay unset. rotation.Certificates lists
// the flags for certificates, keys and auto-tls, and rotation.CAs those for the trusted CAs.
type migration struct {
	ownTLSFiles  rotation.Settings // the TLS files that the operator has configured
	retained     rotation.Settings // settings that were removed from the configuration, but are retained
	earlyWarning string            // a warning, if they were removed too early
	lastStart    rotation.Settings // the settings from before the secret with which etcd last started
}

// has reports whether one of these flags of etcd names a file of the operator's own CA, or is retained.
func (m migration) has(flags ...string) bool {
	return slices.ContainsFunc(flags, func(flag string) bool {
		_, own := m.ownTLSFiles[flag]
		_, held := m.retained[flag]
		return own || held
	})
}

func isPlain(urls string) bool { return strings.Contains(urls, "http://") }

// onlyPlain reports whether the operator has set http URLs, and no https URL, for a setting.
func (f facts) onlyPlain(flag string) bool {
	return isPlain(f.etcd.ExplicitValue(flag)) && !strings.Contains(f.etcd.ExplicitValue(flag), "https://")
}

// ownFiles returns the etcd settings that name the operator's own TLS files.
//
// Every configured file is treated as coming from another CA, even if the secret has issued it. Such a certificate may
// have any common name, so a derived peer-cert-allowed-cn could lock members out. And a script may pass such files to
// etcd as flags, in which case etcd refuses to start if the same settings are also derived as variables.
func (f facts) ownFiles() rotation.Settings {
	o := f.Options
	own := rotation.Settings{}
	for _, flag := range slices.Concat(rotation.Certificates, rotation.CAs) {
		value := f.etcd.ExplicitValue(flag)
		if value != "" && value != "false" {
			own[flag] = value
		}
	}

	if len(own) > 0 || f.Unit.Name != "" || f.etcd.File != "" {
		return own
	}

	// If a script starts etcd, its flags are unknown. If elastic-etcd is configured with TLS files, assume
	// that etcd has such files too.
	if o.Peer.Cert != "" || o.Client.Cert != "" {
		own["cert-file"], own["peer-cert-file"] = "", ""
	}

	if o.Peer.CA != "" || o.Client.CA != "" {
		own["trusted-ca-file"], own["peer-trusted-ca-file"] = "", ""
	}

	return own
}

// checkMigration is the third stage: it determines which removed settings must be retained. Only a start can give up such a
// setting, after checking with the other members that this is safe. Other commands work with the etcd that is already
// running.
func (f facts) checkMigration(ctx context.Context, self identity) migration {
	if self.certs == "" {
		return migration{}
	}

	o := self.addName(f.Options)
	m := migration{ownTLSFiles: f.ownFiles(), retained: rotation.Settings{}}
	var started bool
	m.lastStart, started = self.certs.LegacySettings()
	if f.purpose.starts() && !f.hasData(o) {
		return m
	}

	m.retained = f.removedSettings(m.lastStart, m.ownTLSFiles)
	nothingToAsk := started && !m.canRelease(m.retained, o)
	if !f.purpose.starts() || f.secretErr != nil || nothingToAsk {
		return m
	}

	disk, err := f.readDisk(o)
	own := slices.IndexFunc(disk.Members, func(other joiner.Member) bool { return other.ID == disk.MemberID })
	if err != nil || own < 0 {
		return m
	}

	others := trustprobe.Members(ctx, etcdconn.Dialer{}, f.secret.CAs, slices.Delete(slices.Clone(disk.Members), own, own+1))
	if !started {
		// This is the member's first start with a secret, so there is no record of the settings that it had before.
		m.retained = f.removedSettings(settingsBeforeSecret(disk.Members[own], self.address, others, m.ownTLSFiles), m.ownTLSFiles)
		if _, plain := m.retained["listen-client-urls"]; plain && f.derivesNoURLs() {
			m.retained["advertise-client-urls"], m.retained["listen-client-urls"] = "", "" // a script sets them, or etcd's default does
		}
	}

	unknown := m.mustStayUnset(m.retained)
	maps.DeleteFunc(m.retained, func(flag, _ string) bool { _, is := unknown[flag]; return is })
	m.retained, m.earlyWarning = rotation.RetainedSettings(rotation.Migration{
		Secrets:         f.secret.CAs.IDs(),
		RemovedSettings: m.retained,
		IsFirstStart:    !started,
		ClosesHTTP:      o.Fleet.CloseHTTP,
		OwnCertificate:  migration{ownTLSFiles: m.ownTLSFiles}.has(rotation.Certificates...),
	}, others)
	maps.Copy(m.retained, unknown)
	return m
}

// derivesNoURLs reports whether the operator has set the peer URL, and neither --hosts nor --address. In that case, no URL
// was derived before the host had a secret.
func (f facts) derivesNoURLs() bool {
	return f.explicitPeerURLs() != "" && f.Options.Fleet.Hosts+f.Options.Fleet.Address == ""
}

// mustStayUnset returns the TLS settings that must stay unset while the configuration has files of another CA, so that a port
// which has never required certificates does not start to require them.
func (m migration) mustStayUnset(gone rotation.Settings) rotation.Settings {
	unknown := rotation.Settings{}
	for _, flag := range rotation.CAs {
		if value, is := gone[flag]; is && value == "" && len(m.ownTLSFiles) > 0 {
			unknown[flag] = ""
		}
	}
	return unknown
}

// canRelease reports whether any of the removed settings could be given up, depending on the state of the other members.
func (m migration) canRelease(gone rotation.Settings, o settings.Options) bool {
	unknown := m.mustStayUnset(gone)
	for flag := range gone {
		_, staysUnset := unknown[flag]
		keepsHTTP := !o.Fleet.CloseHTTP && slices.Contains(rotation.ClientURLs, flag)
		if !staysUnset && !keepsHTTP {
			return true
		}
	}
	return false
}

// removedSettings returns the settings of the last start that have since been removed from the configuration. The listen URL and
// the advertised URL of a port are treated as one setting.
func (f facts) removedSettings(last, own rotation.Settings) rotation.Settings {
	gone := rotation.Settings{}
	for flag, value := range last {
		_, isOwn := own[flag]
		set := isOwn || f.etcd.ExplicitValue(flag) != ""
		switch {
		case slices.Contains(rotation.PeerURLs, flag):
			set = f.explicitPeerURLs() != "" || f.etcd.ExplicitValue("listen-peer-urls") != ""
		case slices.Contains(rotation.ClientURLs, flag):
			set = f.etcd.ExplicitValue("advertise-client-urls")+f.etcd.ExplicitValue("listen-client-urls") != ""
		}
		if !set {
			gone[flag] = value
		}
	}

	return gone
}

// settingsBeforeSecret reconstructs the settings of etcd's last start, as far as its data and the other members reveal
// them.
func settingsBeforeSecret(self joiner.Member, ip netip.Addr, others rotation.Members, own rotation.Settings) rotation.Settings {
	last := rotation.Settings{}
	peer := strings.Join(self.PeerURLs, ",")
	client := strings.Join(self.ClientURLs, ",")
	if isPlain(peer) && peer != settings.DefaultPeerURL {
		last["initial-advertise-peer-urls"], last["listen-peer-urls"] = peer, listenersAt(ip, self.PeerURLs)
	}

	if isPlain(client) && peer != settings.DefaultPeerURL {
		last["advertise-client-urls"], last["listen-client-urls"] = client, withHTTPS(listenersAt(ip, self.ClientURLs))
	}

	hasOwn := migration{ownTLSFiles: own}.has
	// Whether another member serves its peers with a certificate from the operator's CA.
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

// listenersAt turns advertised URLs into listen URLs, by replacing DNS names with this host's address.
func listenersAt(ip netip.Addr, advertised []string) string {
	var all []string
	for _, raw := range advertised {
		u, err := url.Parse(raw)
		if err != nil {
			continue
		}
		if _, err := netip.ParseAddr(u.Hostname()); err != nil && u.Hostname() != "localhost" {
			raw = u.Scheme + "://" + net.JoinHostPort(ip.String(), u.Port())
		}
		all = append(all, raw)
	}
	return strings.Join(slices.Compact(all), ",")
}

// withHTTPS adds an https URL for each http listen URL. etcd can serve both on one port.
func withHTTPS(listeners string) string {
	all := settings.SplitList(listeners)
	for _, raw := range all {
		if secure := strings.Replace(raw, "http://", "https://", 1); !slices.Contains(all, secure) {
			all = append(all, secure)
		}
	}
	return strings.Join(all, ",")
}

// whileMigrating removes the derived settings that would lock out members or applications that have not migrated yet, and
// adds the retained settings.
func (c completed) whileMigrating(derived []joiner.Setting, o settings.Options) (all []joiner.Setting) {
	m := c.migration
	if c.self.certs == "" {
		return derived
	}

	derivesNoURLs := c.derivesNoURLs()
	hasOldPeerURLs := isPlain(o.PeerURLs) || m.has("peer-cert-file", "peer-auto-tls")
	asBefore := derivesNoURLs && hasOldPeerURLs
	for _, s := range derived {
		_, held := m.retained[s.Flag]
		urlAsBefore := asBefore && strings.HasSuffix(s.Flag, "-urls")
		if !held && !m.excludes(s.Flag) && !urlAsBefore {
			all = append(all, s)
		}
	}

	for _, flag := range slices.Sorted(maps.Keys(m.retained)) {
		if m.retained[flag] != "" && flag != "initial-advertise-peer-urls" { // the decision sets the peer URL
			all = append(all, joiner.Setting{Flag: flag, Value: m.retained[flag]})
		}
	}

	if i := slices.IndexFunc(all, func(s joiner.Setting) bool { return s.Flag == "listen-client-urls" }); i >= 0 {
		all[i].Value = withHTTPS(all[i].Value)
	}

	return all
}

// excludes reports whether a derived TLS setting is incompatible with the files of another CA. The restriction of the
// common name is enabled last in a migration, because the other members' old certificates may have any common name.
func (m migration) excludes(flag string) bool {
	prefix := ""
	if strings.HasPrefix(flag, "peer-") {
		prefix = "peer-"
	}

	cert := m.has(prefix+"cert-file", prefix+"auto-tls")
	ca := m.has(prefix + "trusted-ca-file")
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

// legacySettings returns the settings that date from before the secret, and with which etcd is about to start.
func (c completed) legacySettings(peerURLs []string) rotation.Settings {
	all := rotation.Settings{}
	if peer := strings.Join(peerURLs, ","); isPlain(peer) {
		all["initial-advertise-peer-urls"], all["listen-peer-urls"] = peer, c.conf.Get("listen-peer-urls")
	}

	_, hadPlainClients := c.migration.lastStart["listen-client-urls"]
	keepsPlainClients := hadPlainClients && isPlain(c.conf.Get("listen-client-urls"))
	if len(all) > 0 || keepsPlainClients {
		for _, flag := range rotation.ClientURLs {
			all[flag] = c.conf.Get(flag)
		}
	}

	maps.Copy(all, c.migration.ownTLSFiles)
	maps.Copy(all, c.migration.retained)
	return all
}

// ownCAFiles returns the CA files that etcd and elastic-etcd read on this host.
func (c completed) ownCAFiles() []string {
	files := []string{c.conf.Path("trusted-ca-file"), c.conf.Path("peer-trusted-ca-file"), c.options.Client.CA, c.options.Peer.CA}
	files = slices.DeleteFunc(files, func(file string) bool { return file == "" })
	return slices.Compact(slices.Sorted(slices.Values(files)))
}

// staysPlain reports whether a member with a secret still uses http at its client port (prefix "") or at its peer port.
// The client port changes last, so it also stays plain as long as the peer port does.
func (f facts) staysPlain(o settings.Options, prefix string) bool {
	plainPeerURLs := o.Given.PeerURLs && isPlain(o.PeerURLs)
	peers := f.onlyPlain("listen-peer-urls") || plainPeerURLs
	clients := prefix == "" && f.onlyPlain("listen-client-urls")
	plain := peers || clients
	return o.Fleet.SecretFile != "" && plain
}
