package confload

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/trustprobe"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/certfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// minLifetime is the shortest --cert-lifetime. The dates in a certificate have a resolution of one second.
const minLifetime = 2 * time.Second

// authTokenTTL is the TTL of auth tokens: one year. etcd's default is five minutes.
const authTokenTTL = "31536000"

// tlsSettings returns the settings for mutual TLS with the files in dir, none for "". The paths are those that etcd sees.
func tlsSettings(dir membercerts.Dir, etcd etcdconf.Config) (all []joiner.Setting) {
	if dir == "" {
		return nil
	}

	for _, prefix := range []string{"", "peer-"} {
		all = append(all,
			joiner.Setting{Flag: prefix + "trusted-ca-file", Value: etcd.PathForEtcd(dir.Path(membercerts.CAFile))},
			joiner.Setting{Flag: prefix + "cert-file", Value: etcd.PathForEtcd(dir.Path(membercerts.MemberFile))},
			joiner.Setting{Flag: prefix + "key-file", Value: etcd.PathForEtcd(dir.Path(membercerts.MemberKeyFile))},
			joiner.Setting{Flag: prefix + "client-cert-auth", Value: "true"})
	}

	// An auth token expires on every member that the client does not use. Old versions of Patroni do not log in again
	// to renew their lease, so they would lose their primary when their member fails.
	all = append(all, joiner.Setting{Flag: "auth-token-ttl", Value: authTokenTTL})
	// The peer port has no authentication by user. Without this setting, it would accept an application's certificate
	// as that of a member.
	return append(all, joiner.Setting{Flag: "peer-cert-allowed-cn", Value: secret.MemberName})
}

// withSecret adds the CAs of the secret, and the certificates that this host signs with them.
func (c completed) withSecret(s settings.Settings) (settings.Settings, error) {
	if s.SecretMode != settings.SecretIssues {
		return s, nil
	}

	if err := c.secretErr; err != nil {
		if errors.Is(err, fs.ErrPermission) {
			err = fmt.Errorf("%w: run this command with sudo", err)
		}
		return s, exit.Usagef("--secret-file: %w", err).About("secret-file")
	}

	if c.self.certs != "" {
		certs := &membercerts.Host{
			Dir:       c.self.certs,
			CAs:       c.secret.CAs,
			Names:     c.certNames(s.Policy.PeerURLs),
			HostNames: c.machine.HostNames(),
			Owner:     c.keyOwner(s.Policy.DataDir),
			Lifetime:  c.options.Fleet.CertLifetime,
		}
		// The next two calls may remove secrets from certs.CAs, and add them to certs.Dropped.
		if err := c.ignoreDropped(certs); err != nil {
			return s, err
		}
		c.followMissedRotation(certs)
		if err := certs.CheckSecret(); err != nil && datadir.HasData(s.Policy.DataDir, s.Policy.WALDir) {
			return s, exit.Refused(fmt.Errorf("%s: %w: put this cluster's secret into that file "+
				"(during a rotation, both the old and the new secret); to replace a lost secret on all hosts simultaneously, remove %s",
				c.secret.Name, err, format.ShellWord(string(certs.Dir)))).About("secret-file")
		}
		s.Certs, certs.LegacySettings = certs, c.legacySettings(s.Policy.PeerURLs)
	}

	s.SecretFile, s.CAs = c.secret.Name, c.secret.CAs
	if names, _ := parseCertNames(c.options.Fleet.CertNames); len(names) > 0 && s.Policy.Group { // checkFleet has rejected a wrong one
		s.BalancerName = names[0]
	}

	if s.Certs != nil {
		s.IgnoreDropped(s.Certs.Dropped)
	}

	return s, nil
}

// withSigningSecret adds a secret that only signs. etcd can be reached without it, so a user who may not read it can
// still run the read-only commands.
func (c completed) withSigningSecret(s settings.Settings) (settings.Settings, error) {
	const flag = "signing-secret-file"
	if s.SecretMode != settings.SecretSigns {
		return s, nil
	}

	source, err := c.options.Fleet.ReadSecret()
	switch denied := errors.Is(err, fs.ErrPermission); {
	case denied && c.purpose == Observer:
		return s, nil
	case denied:
		return s, exit.Usagef("--%s: %w: run this command with sudo", flag, err).About(flag)
	case err != nil:
		return s, exit.Usagef("--%s: %w", flag, err).About(flag)
	}

	s.SecretFile = source.Name
	s.CAs = source.CAs
	if c.mayBeMember() {
		s.SigningDir = string(c.certsDir(c.options))
		s.IgnoreDropped(s.SigningRecord().Read().Dropped)
	}

	return s, c.checkPrivate(flag, c.options.Fleet.SigningSecretFile)
}

// withInMemoryCerts lets this command sign its own client certificates in memory, unless certificate files are configured.
// The command therefore needs no write permission, and works even if the certificates on disk have expired.
func (c completed) withInMemoryCerts(s settings.TLS, cas secret.CAs) (settings.TLS, error) {
	o := c.options
	admin, member := c.filesOfSecret()
	if o.Client.Cert == "" {
		s.Client, s.ClientTLS = admin, cas.ClientTLS(secret.Admin())
	}

	peerCert, _ := c.conf.Lookup("peer-cert-file")
	etcdHasOwnCert := peerCert.Text != "" && peerCert.From != etcdconf.Derived
	if o.Peer.Cert == "" && !etcdHasOwnCert {
		s.Peer, s.PeerTLS = member, cas.ClientTLS(secret.Member())
	}

	for _, config := range []*tls.Config{s.ClientTLS, s.PeerTLS} {
		if config != nil && o.Client.CA != "" {
			if err := certfile.AddCAs(config.RootCAs, o.Client.CA); err != nil {
				return s, exit.Usagef("--cacert: %w", err).About("cacert")
			}
		}
	}

	return s, nil
}

// filesOfSecret returns the TLS files of the admin and of the member. On a host without such files, it returns the name of
// the secret file instead, for use in messages.
func (c completed) filesOfSecret() (admin, member etcdapi.TLSFiles) {
	dir := c.self.certs
	file := c.options.Fleet.SecretFile
	if dir == "" {
		admin = etcdapi.TLSFiles{CA: file, Cert: file, Key: file}
		return admin, admin
	}
	ca := dir.Path(membercerts.CAFile)
	return etcdapi.TLSFiles{CA: ca, Cert: dir.Path(membercerts.AdminFile), Key: dir.Path(membercerts.AdminKeyFile)},
		etcdapi.TLSFiles{CA: ca, Cert: dir.Path(membercerts.MemberFile), Key: dir.Path(membercerts.MemberKeyFile)}
}

// checkPrivate returns an error if other users, including the user of etcd's unit, can read the secret.
func (c completed) checkPrivate(flag, file string) error {
	if file == "" || c.options.Fleet.Draft != nil { // setup or adopt installs a private copy
		return nil
	}

	if err := c.checkCredential(flag, file); err != nil {
		return err
	}

	if err := secret.CheckPrivate(file); err != nil {
		return exit.Refused(advice.Errorf("%w: run `chmod 600 %s`", err, file)).About(flag)
	}

	user, err := c.conf.User.Account()
	etcdIsNotRoot := err == nil && user.UID != 0
	if info, err := os.Stat(file); err == nil && etcdIsNotRoot && int(info.Sys().(*syscall.Stat_t).Uid) == user.UID {
		return exit.Refused(advice.Errorf("%w in %s, which belongs to etcd's user: run `chown root %s`",
			secret.ErrExposed, file, file)).About(flag)
	}

	return nil
}

// checkCredential refuses a credential that systemd has given to the user of a unit. Neither chmod nor chown works there.
func (c completed) checkCredential(flag, file string) error {
	info, err := os.Stat(file)
	if err != nil || !strings.HasPrefix(file, "/run/credentials/") {
		return nil
	}
	if info.Sys().(*syscall.Stat_t).Uid == 0 && secret.CheckPrivate(file) == nil {
		return nil
	}

	return exit.Refused(fmt.Errorf("%w in %s, because systemd gives a credential to the User= of its unit", secret.ErrExposed, file)).About(flag).
		WithHintf("remove LoadCredential=, and pass the path of its file instead, which the hook reads as root")
}

// certNames returns the names for the member's certificate: its address first, then the hosts of its
// URLs. A peer checks the source address of a connection, which may be that of any interface.
func (c completed) certNames(peerURLs []string) []string {
	names := []string{c.self.address.String()}
	for _, raw := range slices.Concat(peerURLs, settings.SplitList(c.conf.Get("advertise-client-urls"))) {
		if u, err := url.Parse(raw); err == nil && u.Hostname() != "" {
			names = append(names, u.Hostname())
		}
	}

	if i := address.Entry(c.knownHosts, c.self.address, c.self.name); i >= 0 && len(c.explicitHosts) == 0 { // new hosts dial this entry
		names = append(names, c.knownHosts[i].Host)
	}

	for _, ip := range append(c.machine.Addrs(), netip.MustParseAddr("127.0.0.1"), netip.IPv6Loopback()) {
		names = append(names, ip.String())
	}

	given, _ := parseCertNames(c.options.Fleet.CertNames) // checkFleet has rejected a wrong one
	var distinct []string
	for _, name := range slices.Concat(names, []string{"localhost"}, given) {
		if !slices.Contains(distinct, name) {
			distinct = append(distinct, name)
		}
	}

	return distinct
}

// keyOwner returns etcd's user. If the unit names none, that is the owner of the data directory, or of the directory in
// which it will be created.
func (c completed) keyOwner(dataDir string) account.Account {
	if user, err := c.conf.User.Account(); err == nil && user.UID != 0 {
		return user
	}

	// Outside of its unit, a dynamic user may have no name, and since systemd 257 its data belongs to nobody.
	key := c.self.certs.Path(membercerts.MemberKeyFile)
	if _, err := os.Stat(key); err == nil && c.conf.User.Dynamic && c.purpose != Start {
		dataDir = key
	}

	for dir := dataDir; ; dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil {
			stat := info.Sys().(*syscall.Stat_t)
			return account.Account{UID: int(stat.Uid), GID: int(stat.Gid)}
		} else if dir == filepath.Dir(dir) {
			return account.Account{}
		}
	}
}

// parseCertNames parses --cert-names. It rejects wildcards, because etcd would then accept a member's certificate from
// every address whose DNS name matches the wildcard.
func parseCertNames(list string) (names []string, err error) {
	for _, item := range settings.SplitList(list) {
		ip, err := netip.ParseAddr(item)
		name := strings.TrimSuffix(item, ".")
		switch {
		case err == nil && ip.Zone() == "" && !ip.IsUnspecified():
			names = append(names, ip.Unmap().String())
		case address.IsDNSName(name):
			names = append(names, strings.ToLower(name))
		default:
			return nil, exit.Usagef("--cert-names contains %q, which is neither a DNS name nor an IP address: "+
				"give a name such as etcd.example.com, without a scheme, port or wildcard", item).About("cert-names")
		}
	}

	return names, nil
}

// ignoreDropped stops using secrets that the cluster has dropped at the end of a rotation, as far as this host has
// recorded them. It returns an error if the secret file contains no other secret.
func (c completed) ignoreDropped(certs *membercerts.Host) error {
	dropped := certs.Dir.Dropped()
	if len(certs.CAs.Except(dropped)) == 0 {
		return exit.Refused(fmt.Errorf("%s contains only the secret %s, which the cluster has dropped: "+
			"replace it with the cluster's current secret, which root can read on any healthy member; "+
			"to bootstrap a new cluster with the dropped secret instead, remove %s",
			c.secret.Name, certs.CAs, format.ShellWord(string(certs.Dir)))).About("secret-file")
	}

	for _, ca := range certs.CAs {
		if dropped.Has(ca) { // the entry may have only the ID so far
			dropped = dropped.With(ca.Revocation())
		}
	}

	certs.Ignore(dropped)
	return nil
}

// followMissedRotation lets a member start with a secret that it has never used, if the other members have rotated from
// the member's old secret to that new one. This happens to a machine that was reverted to a snapshot.
func (c completed) followMissedRotation(certs *membercerts.Host) {
	if !c.purpose.starts() || certs.CheckSecret() == nil {
		return
	}
	has := certs.Dir.Secrets()
	// If the file has the secret that this member has rotated away from, it is the file that is out of date.
	isEarlier := slices.Contains(certs.CAs.IDs(), certs.Dir.FormerSecretID())
	if isEarlier || trustprobe.Members(context.Background(), etcdconn.Dialer{}, certs.CAs, c.past.others).Replacement(certs.CAs.IDs(), has) == "" {
		return
	}
	for _, id := range has {
		certs.Ignore(secret.Dropped{certs.Dir.Revocation(id)})
	}
}
