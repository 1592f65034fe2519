package confload

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net"
	"net/url"
	"slices"
	"strconv"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/sys/selinux"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// forStart returns the settings with which the unit would start etcd.
func (c completed) forStart() (settings.Settings, error) {
	if err := c.Unit.CheckStart(c.conf); err != nil {
		return settings.Settings{}, exit.Refused(err)
	}

	s, err := c.readToStart()
	if err != nil {
		return s, err
	}

	if err := c.options.CheckWhenEmpty(s); err != nil {
		return s, err
	}

	s = withEtcd(c.withDerived(s), c.Unit.Name, c.conf)
	s.HostValues = c.hostValues(s.Derived)
	s.BootstrapsAfterReinstall = c.Options.BootstrapsFromList() && !hasToken(c.Options)
	s.Next = c.nextEtcd(s.Policy)
	s.Ignored = c.ignoredSettings(s.Policy)
	s.PlaceholderReason = cmp.Or(c.listPlaceholderReason, c.self.placeholderReason)

	if c.self.isKnown() && !c.hasData(c.options) {
		s.CheckAddress = func() error { return cmp.Or(c.checkAddress(c.self.address), c.checkSRVEntry(c.self)) }
		if err := c.checkInitialMembers(); err != nil {
			return s, err
		}
	}

	s, err = c.withTLSToStart(s)
	if err == nil && c.self.isKnown() && c.purpose == Start {
		if err := c.moveFile().Save(c.moveRecord(c.self.addressChoice)); err != nil {
			logrole.Warnf(c.Log, "cannot record the address at which etcd starts: %v", err)
		}
		if err := c.saveLoopback(); err != nil {
			logrole.Warnf(c.Log, "etcd will not listen on 127.0.0.1 after its next start: %v", err)
		}
	}

	return s, err
}

// preVote returns the etcd setting for --pre-vote=yes, unless etcd is already configured explicitly. Members without
// pre-vote still answer pre-vote requests, so the members need not agree on this setting.
func (c completed) preVote() []joiner.Setting {
	if c.options.PreVote != "yes" {
		return nil
	}
	_, used := c.conf.With([]joiner.Setting{{Flag: "pre-vote", Value: "true"}})
	return used
}

// readToStart is like settings.Read, except that an unusable password file is only a warning on a host with data, which
// needs no password to resume.
func (c completed) readToStart() (settings.Settings, error) {
	o := c.options
	s, err := settings.Read(o, c.Env, c.Root)
	_, unusable := o.Login.Credentials(c.Env)
	if unusable == nil || o.Login.PasswordFile == "" || !datadir.HasData(o.DataDirOrDefault(), o.WALDir) {
		return s, err
	}

	o.Login = settings.Login{}
	s, again := settings.Read(o, c.Env, c.Root)
	if again != nil {
		return s, err
	}

	s.Warnings = append(s.Warnings, err.Error())
	return s, nil
}

// nextEtcd describes the etcd that is about to start, for the checks of package startcheck.
func (c completed) nextEtcd(p joiner.Policy) startcheck.Etcd {
	e := startcheck.Of(c.Unit.Unit, c.confOrEnviron())
	e.DataDir = p.DataDir
	e.WALDir = p.WALDir
	e.Certs = c.self.certs
	if c.Unit.Manager != nil {
		e.SELinux = selinux.Host{Root: c.Root}
	}
	return e
}

// confOrEnviron returns etcd's settings. If neither a unit nor a file has any, etcd inherits the variables of this
// process.
func (c completed) confOrEnviron() etcdconf.Config {
	if c.Unit.Name == "" && len(c.conf.Flags()) == 0 {
		return etcdconf.OfEnviron(c.Env)
	}
	return c.conf
}

func (c completed) forMember() (settings.Settings, error) {
	s, err := settings.Read(c.options, c.Env, c.Root)
	if err != nil {
		return s, err
	}

	s = c.withDerived(s)
	s.AddressToReturnTo = c.addressToReturnTo()
	s.Policy.DataDirOfUnit = c.conf.Get("data-dir") != ""
	s.Etcd = etcdbin.Source{Given: true} // etcd is already running
	s.WaitsForAllAddresses = true        // the decision needs to know all learners and possible leaders
	return c.withTLS(s)
}

func (c completed) forObserver() (settings.Settings, error) {
	s, err := settings.ReadUnnamed(c.options, c.Env, c.Root)
	if err != nil {
		return s, err
	}

	s = withEtcd(c.withDerived(s), c.Unit.Name, c.conf)
	s.OwnCerts = c.peerFilesToCheck()
	return c.withTLS(c.withKnownDataDir(s).ReadOnly())
}

// withDerived adds the values that do not come from the options and are needed for every purpose.
func (c completed) withDerived(s settings.Settings) settings.Settings {
	s.Policy.Unit = c.Unit.Name
	s.Policy.UnitIsGenerated = etcdunit.IsGenerated(c.Unit.Unit)
	s.Policy.HasHook = c.Config.HasHook()
	s.Policy.NeedsUnitFlag = c.Config.NeedsUnitFlag()
	s.EtcdConf = c.conf
	s.Derived = slices.Concat(c.derived, compaction(c.conf, c.options.Fleet.Compaction), c.preVote())
	s.CipherSuites = cipherSuites(c.confOrEnviron())

	if c.Config != nil {
		s.Cluster = c.Config.Cluster
		s.Config = c.Config
	}

	if err := s.Cluster.ReadErr; err != nil && !errors.Is(err, fs.ErrPermission) {
		s.Warnings = append(s.Warnings, "this host's copy of the cluster's settings is ignored until maintain has replaced it: "+err.Error())
	}

	if err := s.Cluster.InheritedErr; err != nil && !errors.Is(err, fs.ErrPermission) {
		s.Warnings = append(s.Warnings, "this host's inherited settings are ignored until elastic-etcd setup --inherit=yes has replaced them: "+err.Error())
	}

	s.Warnings = append(s.Warnings, c.warnings...)
	return s
}

// withKnownDataDir drops the default data dir if systemd could not confirm that the unit sets no
// other. If the host should have a data dir and none is known, it records why.
func (c completed) withKnownDataDir(s settings.Settings) settings.Settings {
	unitIsGone := c.Unit.Manager != nil && !c.Unit.Unit.Loaded
	unitIsUnknown := c.Unit.QueryFailed || unitIsGone
	if unitIsUnknown && c.options.DataDir == "" {
		s.Policy.DataDir = ""
	}

	switch {
	case s.Policy.DataDir != "" || !s.Policy.Announces:
	case unitIsGone:
		s.NoDataDir = "its location is unknown, because " + c.Unit.Name + " is missing or masked: run elastic-etcd check-config, or give --data-dir"
	case c.Unit.QueryFailed:
		s.NoDataDir = "systemd could not be asked for its location: run this command with sudo, or give --data-dir"
	default:
		s.NoDataDir = "give --data-dir"
	}

	return s
}

// withEtcd selects the etcd binary that the unit starts, unless a flag names one, because the etcd
// in PATH may be a different one.
func withEtcd(s settings.Settings, unit string, etcd etcdconf.Config) settings.Settings {
	tagged, err := etcdapi.ParseRelease(etcd.ImageVersion())
	switch {
	case s.Etcd.Given || s.Etcd.Binary != "":
	case err == nil:
		s.Etcd.Given = true
		s.Etcd.Version = tagged
	case etcd.Program() != "":
		s.Etcd.Binary = etcd.Program()
		s.Etcd.Unit = unit
	}
	s.Policy.DropsV2 = s.Policy.DropsV2 || etcd.Get("v2-deprecation") == settings.SkipV2Check
	return s
}

// EtcdRelease returns the release of the etcd that a unit starts, or of the one in PATH.
func EtcdRelease(ctx context.Context, o settings.Options, unit *etcdunit.Start) (joiner.Release, error) {
	e, _, err := settings.ReadEtcd(o)
	if err != nil {
		return joiner.Release{}, err
	}
	own := etcdbin.Program{Source: withEtcd(settings.Settings{Etcd: e}, unit.Name, unit.Etcd).Etcd}
	return own.Release(ctx)
}

// OwnClientURLs returns the client URLs of this host's etcd, or nil if they are unknown. In order of preference, it takes
// them from etcd's settings, from the only endpoint that is on this host, or from --client-port if portGiven is set.
func OwnClientURLs(s settings.Settings, portGiven bool) []string {
	if len(s.OwnClientURLs) > 0 {
		return s.OwnClientURLs
	}

	peer, err := url.Parse(s.Policy.PeerURLs[0])
	if err != nil {
		return nil
	}

	here := filter.Keep(s.Endpoints, func(raw string) bool {
		u, err := url.Parse(raw)
		return err == nil && u.Hostname() == peer.Hostname()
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
