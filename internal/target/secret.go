package target

import (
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

	"github.com/sttts/elastic-etcd/certfile"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/account"
	"github.com/sttts/elastic-etcd/internal/etcdconf"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/internal/hostcerts"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/preflight"
)

// minLifetime is the shortest -cert-lifetime. Certificates have their dates in whole seconds.
const minLifetime = 2 * time.Second

// loginSeconds is a year. etcd's default is five minutes.
const loginSeconds = "31536000"

// certsDirOf returns the directory for the certificates of a unit, below a root directory.
func certsDirOf(root, unit string) hostcerts.Dir {
	name := "tls"
	if bare := strings.TrimSuffix(unit, ".service"); bare != "etcd" && bare != "etcd-member" {
		name += "-" + bare
	}
	return hostcerts.Dir(filepath.Join(root, hostcerts.StateDir, name))
}

// dirOfCerts returns the directory of this host's certificates, "" if it has no secret or no data dir.
func (t *Target) dirOfCerts(o settings.Options) hostcerts.Dir {
	dir := o.Fleet.TLSDir
	switch {
	case o.Fleet.SecretFile == "":
		return ""
	case dir != "":
	case t.certsDir != "" || t.dataDir(o) == "":
		return t.certsDir
	default:
		dir = filepath.Clean(t.dataDir(o)) + ".tls"
	}
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	return hostcerts.Dir(dir)
}

// tlsSettings returns the settings for mutual TLS with the files in dir, none for "".
func tlsSettings(dir hostcerts.Dir) (all []joiner.Setting) {
	if dir == "" {
		return nil
	}
	for _, prefix := range []string{"", "peer-"} {
		all = append(all,
			joiner.Setting{Flag: prefix + "trusted-ca-file", Value: dir.Path(hostcerts.CAFile)},
			joiner.Setting{Flag: prefix + "cert-file", Value: dir.Path(hostcerts.MemberFile)},
			joiner.Setting{Flag: prefix + "key-file", Value: dir.Path(hostcerts.MemberKeyFile)},
			joiner.Setting{Flag: prefix + "client-cert-auth", Value: "true"})
	}
	// A login expires at each member that a client does not use. Patroni before 4.1.1 does not log in
	// again to renew its lease, so it would lose its primary together with its member.
	all = append(all, joiner.Setting{Flag: "auth-token-ttl", Value: loginSeconds})
	// The peer port knows no users. Without this, an application would count as a member there.
	return append(all, joiner.Setting{Flag: "peer-cert-allowed-cn", Value: secret.MemberName})
}

// withSecret reads the secret, and makes the requests of this command use it.
func (t *Target) withSecret(s settings.Settings, o settings.Options) (settings.Settings, error) {
	s.Derived = t.fleet.derived
	file := o.Fleet.SecretFile
	if file == "" {
		return s, nil
	}
	cas, err := secret.ReadFile(file)
	if errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w: run this command with sudo", err)
	}
	if err != nil {
		return s, exit.Usagef("--secret-file: %w", err).About("secret-file")
	}
	if t.fleet.dir != "" {
		certs := &hostcerts.Host{Dir: t.fleet.dir, CAs: cas, Names: t.certNames(s), Owner: t.keyOwner(s), Lifetime: o.Fleet.CertLifetime}
		if err := certs.CheckSecret(); err != nil && hasData(s.Policy.DataDir) {
			return s, exit.Refused(fmt.Errorf("%s: %w: put this cluster's secret there, during a rotation together with the new one; to replace a lost secret on all hosts at once, remove %s", file, err, format.ShellWord(string(certs.Dir)))).About("secret-file")
		}
		s.Certs, certs.Before = certs, t.before(s)
	}
	s.CAs = cas
	if s, err = t.withIdentity(s, o); err != nil {
		return s, err
	}
	t.withFallbacks(s, o)
	s.OwnCAFiles = t.ownCAFiles(o)
	return s, t.checkPrivate(file)
}

// withIdentity lets this command sign its own certificates in memory, unless settings name files. So
// it needs no right to write, and works although the files have expired.
func (t *Target) withIdentity(s settings.Settings, o settings.Options) (settings.Settings, error) {
	admin, member := t.filesOfSecret(o)
	if o.Client.Cert == "" {
		s.Client, s.ClientTLS = admin, s.CAs.ClientTLS(secret.Admin())
	}
	if v, _ := t.Etcd.Lookup("peer-cert-file"); o.Peer.Cert == "" && (v.Text == "" || v.From == etcdconf.Derived) {
		s.Peer, s.PeerTLS = member, s.CAs.ClientTLS(secret.Member())
	}
	for _, c := range []*tls.Config{s.ClientTLS, s.PeerTLS} {
		if c != nil && o.Client.CA != "" {
			if err := certfile.AddCAs(c.RootCAs, o.Client.CA); err != nil {
				return s, exit.Usagef("-cacert: %w", err).About("cacert")
			}
		}
	}
	return s, nil
}

// filesOfSecret returns the files of the admin and of the member. On a host that has none, the secret
// stands for them in messages.
func (t *Target) filesOfSecret(o settings.Options) (admin, member etcdapi.TLSFiles) {
	dir, file := t.fleet.dir, o.Fleet.SecretFile
	if dir == "" {
		admin = etcdapi.TLSFiles{CA: file, Cert: file, Key: file}
		return admin, admin
	}
	ca := dir.Path(hostcerts.CAFile)
	return etcdapi.TLSFiles{CA: ca, Cert: dir.Path(hostcerts.AdminFile), Key: dir.Path(hostcerts.AdminKeyFile)},
		etcdapi.TLSFiles{CA: ca, Cert: dir.Path(hostcerts.MemberFile), Key: dir.Path(hostcerts.MemberKeyFile)}
}

// checkPrivate returns an error if other users, or that of etcd's unit, can read the secret.
func (t *Target) checkPrivate(file string) error {
	if err := secret.CheckPrivate(file); err != nil {
		return exit.Refused(fmt.Errorf("%w: run chmod 600 %s", err, format.ShellWord(file))).About("secret-file")
	}
	user, err := t.Etcd.User.Account()
	if info, statErr := os.Stat(file); err == nil && statErr == nil && user.UID != 0 && int(info.Sys().(*syscall.Stat_t).Uid) == user.UID {
		return exit.Refused(fmt.Errorf("%w in %s, which belongs to etcd's user: run chown root %s", secret.ErrExposed, file, format.ShellWord(file))).About("secret-file")
	}
	return nil
}

// withSecretToStart is withSecret for a start. A member with data starts with the certificates that
// it has, whatever is wrong with the secret.
func (t *Target) withSecretToStart(s settings.Settings, o settings.Options) (settings.Settings, error) {
	s, err := t.withSecret(s, o)
	if early := t.fleet.move.early; early != "" {
		s.Warnings = append(s.Warnings, early)
	}
	if err != nil {
		if !hasData(s.Policy.DataDir) || s.CAs == nil && !t.fleet.dir.Usable(time.Now()) {
			return s, err
		}
		s.Warnings = append(s.Warnings, err.Error())
		if s.CAs == nil && o.Client.Cert == "" {
			s.Client, _ = t.filesOfSecret(o)
		}
	}
	if s.Certs != nil && s.PeerTLS != nil && len(s.Certs.Due(time.Now())) > 0 { // the start replaces the files
		s.OwnCerts, s.Dialer = preflight.Files{}, nil
	}
	return s, nil
}

// certNames returns the names for the member's certificate: its address first, then the hosts of its
// URLs. A peer checks the source address of a connection, which may be that of any interface.
func (t *Target) certNames(s settings.Settings) []string {
	names := []string{t.fleet.address.String()}
	for _, raw := range slices.Concat(s.Policy.PeerURLs, settings.SplitList(t.Etcd.Get("advertise-client-urls"))) {
		if u, err := url.Parse(raw); err == nil && u.Hostname() != "" {
			names = append(names, u.Hostname())
		}
	}
	for _, ip := range append(t.fleet.machine.Addrs(), netip.MustParseAddr("127.0.0.1"), netip.IPv6Loopback()) {
		names = append(names, ip.String())
	}
	var distinct []string
	for _, name := range append(names, "localhost") {
		if !slices.Contains(distinct, name) {
			distinct = append(distinct, name)
		}
	}
	return distinct
}

// keyOwner returns etcd's user: that of its unit, or else the owner of the data dir or of the place
// where it will be.
func (t *Target) keyOwner(s settings.Settings) account.Account {
	if user, err := t.Etcd.User.Account(); err == nil && user.UID != 0 {
		return user
	}
	for dir := s.Policy.DataDir; ; dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil {
			stat := info.Sys().(*syscall.Stat_t)
			return account.Account{UID: int(stat.Uid), GID: int(stat.Gid)}
		} else if dir == filepath.Dir(dir) {
			return account.Account{}
		}
	}
}
