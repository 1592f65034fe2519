package setup

import (
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// certsDir returns the directory of the certificates that a configuration names, or else the default one.
func (r *run) certsDir(conf *conffile.Config) membercerts.Dir {
	if dir := conf.Variables().Get(environ.OfFlag("tls-dir")); dir != "" {
		return membercerts.Dir(r.path(dir))
	}
	return membercerts.Dir(statedir.CertsDir(r.root, r.unit))
}

// chooseTLSDir returns a directory for the certificates that etcd's container can see, if it certainly cannot see the
// default one. Otherwise it returns "". It also returns "" if no mount is suitable, and the check of the draft then
// refuses the configuration.
func (r *run) chooseTLSDir(s settings.Settings, draft *conffile.Config) string {
	cert, _ := s.EtcdConf.Lookup("peer-cert-file")
	usesDefault := cert.From == etcdconf.Derived && draft.Variables().Get(environ.OfFlag("tls-dir")) == ""
	switch {
	case !usesDefault:
		return ""
	case s.EtcdConf.ContainerLacks("peer-cert-file"):
		return startcheck.SuitableTLSDir(r.root, s.EtcdConf.Mounts(), s.Policy.DataDir, s.Policy.WALDir)
	}

	mayBeHidden := !s.EtcdConf.KnowsMounts() && s.EtcdConf.OnHost("peer-cert-file") == ""
	if mayBeHidden && r.file.Earlier == "" {
		r.report.warnf("it is unknown whether etcd's container mounts %s, which has its certificates: "+
			"if it does not, run setup again with --tls-dir, and %s",
			filepath.Dir(cert.Text), startcheck.AnyTLSDir)
	}

	return ""
}
