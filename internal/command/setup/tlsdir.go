package setup

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"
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
// default one. Otherwise it returns "", and so it does if no mount is suitable: the check of the draft then refuses.
func (r *run) chooseTLSDir(s settings.Settings, draft *conffile.Config) string {
	cert, _ := s.EtcdConf.Lookup("peer-cert-file")
	usesDefault := cert.From == etcdconf.Derived && draft.Variables().Get(environ.OfFlag("tls-dir")) == ""
	switch {
	case !usesDefault:
		return ""
	case s.EtcdConf.ContainerLacks("peer-cert-file"):
		isWritable := func(dir string) bool { return isWritableDir(r.path(dir)) }
		return tlsDirIn(s.EtcdConf.Mounts(), isWritable, s.Policy.DataDir, s.Policy.WALDir)
	}

	mayBeHidden := !s.EtcdConf.KnowsMounts() && s.EtcdConf.OnHost("peer-cert-file") == ""
	if mayBeHidden && r.file.Earlier == "" {
		r.report.warnf("it is unknown whether etcd's container mounts %s, which has its certificates: "+
			"if it does not, run setup again with --tls-dir, and a new directory below one that it mounts",
			filepath.Dir(cert.Text))
	}

	return ""
}

var (
	// forCertificates matches a directory that is meant for settings or certificates. Others may be backed up or shipped
	// elsewhere, as logs are, and are no place for a private key.
	forCertificates = regexp.MustCompile(`^/etc/|(?i)(cert|pki|ssl|tls)`)
	// unsuitableDirs do not survive a reboot or an update, or are hidden from the sandbox of maintain.
	unsuitableDirs = []string{"/dev", "/home", "/proc", "/root", "/run", "/sys", "/tmp", "/usr", "/var/run", "/var/tmp"}
)

// tlsDirIn returns a new directory below the best of a container's mounts, or "" if none is suitable. etcd's own
// directories are not, because they are archived or replaced as a whole.
func tlsDirIn(mounts []launch.Mount, isWritable func(dir string) bool, etcdDirs ...string) string {
	container := launch.Container{Mounts: mounts}
	var dirs []string
	for _, m := range mounts {
		dir := filepath.Join(m.Source, "elastic-etcd")
		isBelow := func(parent string) bool { return parent != "" && strings.HasPrefix(dir, filepath.Clean(parent)+"/") }
		isMeant := forCertificates.MatchString(m.Source) || forCertificates.MatchString(m.Target)
		isLasting := !slices.ContainsFunc(slices.Concat(unsuitableDirs, etcdDirs), isBelow)
		_, isVisible := container.PathOf(dir)
		if isMeant && isLasting && isVisible && isWritable(m.Source) {
			dirs = append(dirs, dir)
		}
	}

	// A directory of etcd's own is best, because other containers may mount one such as /etc/ssl/certs, too.
	own := slices.IndexFunc(dirs, func(dir string) bool { return strings.Contains(filepath.Dir(dir), "etcd") })
	if own >= 0 {
		return dirs[own]
	}

	return cmp.Or(dirs...)
}

func isWritableDir(dir string) bool {
	const mayWrite = 2 // W_OK of access(2)
	info, err := os.Stat(dir)
	return err == nil && info.IsDir() && syscall.Access(dir, mayWrite) == nil
}
