package target

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/etcdbin"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/preflight"
)

// Complete fills in the options for which no flag was given with what the unit sets for etcd.
func (t *Target) Complete(o settings.Options) (settings.Options, error) {
	return t.complete(o, nil, true)
}

// complete is Complete for a host that must be a member, or else for any host.
func (t *Target) complete(o settings.Options, env environ.Vars, member bool) (settings.Options, error) {
	if t.Etcd.Unread != nil {
		return o, exit.Refused(t.unread())
	}
	if err := t.checkTrusted(o); err != nil {
		return o, err
	}
	o, err := t.derive(o, env, member)
	if err != nil {
		return o, err
	}
	if name := t.Etcd.Get("name"); name != "" && !o.Given.Name {
		o.Name = currentHostname(name)
	}
	if urls := t.Etcd.Get("initial-advertise-peer-urls"); urls != "" && !o.Given.PeerURLs {
		o.PeerURLs, o.Given.PeerURLs = urls, true
	}
	if dir := t.Etcd.Path("data-dir"); dir != "" && !o.Given.DataDir {
		o.DataDir = dir
	}
	if dir := t.Etcd.Path("wal-dir"); dir != "" && !o.Given.WALDir {
		o.WALDir = dir
	}
	o.OwnClientURLs = settings.SplitList(t.Etcd.Get("advertise-client-urls"))
	return t.withListOfFile(o), nil
}

// StartSettings returns the settings with which the unit would start etcd.
func (t *Target) StartSettings(o settings.Options, env environ.Vars, root string) (s settings.Settings, err error) {
	t.fleet.starts = true
	if o, err = t.complete(o, env, true); err != nil {
		return s, err
	}
	if err := t.check(); err != nil {
		return s, exit.Refused(err)
	}
	if s, err = readToStart(o, env, root); err != nil {
		return s, err
	}
	s = t.withEtcd(t.withPeerAccess(t.withPeerFiles(s), o))
	s.Dialer = t.dialer(s, o)
	if s, err = t.withSecretToStart(s, o); err != nil {
		return s, err
	}
	s.Policy.Unit, s.Next = t.Name, t.next(s.Policy, env)
	return t.withClientFiles(s), nil
}

// readToStart is settings.Read, except that a host with data starts without its password: it needs
// none to resume.
func readToStart(o settings.Options, env environ.Vars, root string) (settings.Settings, error) {
	s, err := settings.Read(o, env, root)
	if _, bad := o.Login.Credentials(env); bad == nil || o.Login.PasswordFile == "" || !hasData(o.DataDirOrDefault()) {
		return s, err
	}
	o.Login = settings.Login{}
	s, again := settings.Read(o, env, root)
	if again != nil {
		return s, err
	}
	s.Warnings = append(s.Warnings, err.Error())
	return s, nil
}

func hasData(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "member", "snap"))
	return dir != "" && err == nil
}

// MemberSettings returns the settings for a command that acts on this host's member while its etcd
// runs.
func (t *Target) MemberSettings(o settings.Options, env environ.Vars, root string) (s settings.Settings, err error) {
	if o, err = t.complete(o, env, true); err != nil {
		return s, err
	}
	if s, err = settings.Read(o, env, root); err != nil {
		return s, err
	}
	s.Policy.Unit, s.Policy.DataDirOfUnit = t.Name, t.Etcd.Get("data-dir") != ""
	s.Etcd = etcdbin.Source{Given: true} // etcd runs already
	s.Thorough = true                    // the decision needs to know all learners and possible leaders
	s, err = t.withSecret(t.withPeerAccess(s, o), o)
	return t.withClientFiles(s), err
}

// ObserverSettings returns the settings for a read-only command, which may run on any host that can
// reach the cluster.
func (t *Target) ObserverSettings(o settings.Options, env environ.Vars, root string) (s settings.Settings, err error) {
	if errors.Is(t.Etcd.Unread, fs.ErrPermission) && o.Given.Source && !o.Fleet.Given() { // an ordinary user can still ask the cluster
		s, err = settings.ReadUnnamed(o, env, root)
		s.Policy.Unit, s.Policy.DataDir, s.NoDataDir = t.Name, "", t.Etcd.Unread.Error()+": run this command with sudo"
		return s.ReadOnly(), err
	}
	if o, err = t.complete(o, env, false); err != nil {
		return s, err
	}
	if s, err = settings.ReadUnnamed(o, env, root); err == nil {
		s, err = t.withSecret(t.withPeerAccess(s, o), o)
	}
	s = t.withClientFiles(s)
	s.Policy.Unit = t.Name
	return t.withKnownDataDir(t.withPeerFiles(t.withEtcd(s)), o.DataDir != "").ReadOnly(), err
}

// currentHostname replaces the name localhost with the current host name. systemd expands
// ETCD_NAME=%H when it loads the unit, which may be before DHCP has named the host.
func currentHostname(name string) string {
	host, err := os.Hostname()
	if err != nil || host == "" || !joiner.Loopback("http://"+name) {
		return name
	}
	return host
}

// withKnownDataDir drops the default data dir if systemd could not confirm that the unit sets no
// other. If the host should have a data dir and none is known, it records why.
func (t *Target) withKnownDataDir(s settings.Settings, given bool) settings.Settings {
	if t.unitUnknown && !given {
		s.Policy.DataDir = ""
	}
	switch {
	case s.Policy.DataDir != "" || !s.Policy.Announces:
	case t.unitUnknown:
		s.NoDataDir = "systemd does not say where it is: run this command with sudo, or give -data-dir"
	default:
		s.NoDataDir = "give -data-dir"
	}
	return s
}

// withPeerFiles takes the peer TLS files to check from the unit, unless flags name them.
func (t *Target) withPeerFiles(s settings.Settings) settings.Settings {
	if s.OwnCerts != (preflight.Files{}) {
		return s
	}
	s.OwnCerts = preflight.Files{CA: t.Etcd.Path("peer-trusted-ca-file"), Cert: t.Etcd.Path("peer-cert-file"), Key: t.Etcd.Path("peer-key-file")}
	return s
}

// withEtcd selects the etcd binary that the unit starts, unless a flag names one, because the etcd
// in PATH may be a different one.
func (t *Target) withEtcd(s settings.Settings) settings.Settings {
	switch tagged, err := etcdapi.ParseRelease(t.Etcd.ImageVersion()); {
	case s.Etcd.Given || s.Etcd.Binary != "":
	case err == nil:
		s.Etcd.Given, s.Etcd.Version = true, tagged
	case t.Etcd.Program() != "":
		s.Etcd.Binary, s.Etcd.Unit = t.Etcd.Program(), t.Name
	}
	s.Policy.DropsV2 = s.Policy.DropsV2 || t.Etcd.Get("v2-deprecation") == settings.SkipV2Check
	return s
}

// OwnClientURLs returns the client URLs of this host's etcd, or nil if they are unknown. It takes
// them from the unit, or else from the one endpoint on this host, or else from -client-port if
// portGiven is set.
func (t *Target) OwnClientURLs(s settings.Settings, portGiven bool) []string {
	if urls := settings.SplitList(t.Etcd.Get("advertise-client-urls")); len(urls) > 0 {
		return urls
	}
	peer, err := url.Parse(s.Policy.PeerURLs[0])
	if err != nil {
		return nil
	}
	here := slices.DeleteFunc(slices.Clone(s.Endpoints), func(raw string) bool {
		u, err := url.Parse(raw)
		return err != nil || u.Hostname() != peer.Hostname()
	})
	if len(here) == 1 { // more than one means several members on this machine
		return here
	}
	if !portGiven {
		return nil
	}
	if s.Client.CA != "" {
		peer.Scheme = "https"
	}
	peer.Host = net.JoinHostPort(peer.Hostname(), strconv.Itoa(s.ClientPort))
	return []string{peer.String()}
}

// EtcdRelease returns the release of the etcd that the unit starts, or of the one in PATH.
func (t *Target) EtcdRelease(ctx context.Context, o settings.Options) (joiner.Release, error) {
	e, _, err := settings.ReadEtcd(o)
	if err != nil {
		return joiner.Release{}, err
	}
	own := etcdbin.Program{Source: t.withEtcd(settings.Settings{Etcd: e}).Etcd}
	return own.Release(ctx)
}
