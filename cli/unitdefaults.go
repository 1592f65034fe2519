package cli

import (
	"fmt"
	"os"
	"strings"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/etcdbin"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// complete returns the options with what the unit sets for etcd, where no flag is given.
func (t *target) complete(o options) (options, error) {
	if err := t.checkTrusted(o); err != nil {
		return o, err
	}
	if name := t.setting("name"); name != "" && !o.Given.Name {
		o.Name = nameNow(name)
	}
	if urls := t.setting("initial-advertise-peer-urls"); urls != "" && !o.Given.PeerURLs {
		o.PeerURLs, o.Given.PeerURLs = urls, true
	}
	if dir := t.path("data-dir"); dir != "" && !o.Given.DataDir {
		o.DataDir = dir
	}
	if dir := t.path("wal-dir"); dir != "" && !o.Given.WALDir {
		o.WALDir = dir
	}
	return o, nil
}

// setting returns the value that the unit gives to a flag of etcd, "" for none.
func (t *target) setting(flag string) string { return t.unit.Setting(flag, t.envFile) }

// checkTrusted refuses settings of the unit that a user other than root may have written,
// unless a flag overrides them. They would make root write, and read keys, elsewhere.
func (t *target) checkTrusted(o options) error {
	var names []string
	for _, flag := range []struct {
		name       string
		overridden bool
	}{{"name", o.Given.Name}, {"initial-advertise-peer-urls", o.Given.PeerURLs}, {"data-dir", o.Given.DataDir}, {"wal-dir", o.Given.WALDir}} {
		if !flag.overridden {
			names = append(names, flag.name)
		}
	}
	if o.Peer == (etcdapi.TLSFiles{}) { // one flag replaces all three, see peerFiles
		names = append(names, "peer-trusted-ca-file", "peer-cert-file", "peer-key-file")
	}
	set := t.unit.Distrusted(names, t.envFile)
	if len(set) == 0 {
		return nil
	}
	return exit.Refused(fmt.Errorf("etcd's --%s refused: a user other than root may have set it: %s, or give elastic-etcd -%s",
		strings.Join(set, ", --"), mended(t.unit.Strangers()), strings.Join(set, ", -")))
}

// startSettings returns the settings with which the unit would start etcd.
func (t *target) startSettings(o options, env environ.Vars, root string) (s settings, err error) {
	if o, err = t.complete(o); err != nil {
		return s, err
	}
	if err := t.unit.CheckFile(t.envFile); err != nil { // the name may be in that file
		return s, exit.Refused(err)
	}
	if s, err = readSettings(o, env, root); err != nil {
		return s, err
	}
	s = t.ownEtcd(t.peerFiles(s))
	s.policy.Unit = t.name
	if err := t.check(s.FounderConfig()); err != nil {
		return s, exit.Refused(err)
	}
	return s, nil
}

// memberSettings returns the settings of a command for this host's member, whose etcd runs.
func (t *target) memberSettings(o options, env environ.Vars, root string) (s settings, err error) {
	if o, err = t.complete(o); err != nil {
		return s, err
	}
	if s, err = readSettings(o, env, root); err != nil {
		return s, err
	}
	s.policy.DataDirOfUnit = t.setting("data-dir") != ""
	s.etcd = etcdbin.Source{Given: true} // etcd runs already
	s.thorough = true                    // the decision needs to know all learners and possible leaders
	return s, nil
}

// observerSettings returns the settings of a command that may run on any host that reaches the
// cluster.
func (t *target) observerSettings(o options, env environ.Vars, root string) (s settings, err error) {
	if o, err = t.complete(o); err != nil {
		return s, err
	}
	s, err = readWithoutName(o, env, root)
	return t.withoutData(t.peerFiles(t.ownEtcd(s)), o.DataDir != "").ReadOnly(), err
}

// nameNow replaces localhost by the name that the host has got since. systemd reads the name for
// ETCD_NAME=%H when it loads the unit, which may be before DHCP.
func nameNow(name string) string {
	host, err := os.Hostname()
	if err != nil || host == "" || !joiner.Loopback("http://"+name) {
		return name
	}
	return host
}

// withoutData says why no data dir is read. The default counts only if systemd said that
// the unit sets no other.
func (t *target) withoutData(s settings, given bool) settings {
	if t.unasked && !given {
		s.policy.DataDir = ""
	}
	switch {
	case s.policy.DataDir != "" || !s.policy.Announces:
	case t.unasked:
		s.noDataDir = "systemd does not say where it is: run this command with sudo, or give -data-dir"
	default:
		s.noDataDir = "give -data-dir"
	}
	return s
}
