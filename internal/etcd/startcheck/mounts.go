package startcheck

import (
	"fmt"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// certFlags are the settings that name etcd's certificates, with the file that a host with a secret has for each.
var certFlags = []struct{ flag, file string }{
	{"peer-cert-file", membercerts.MemberFile},
	{"peer-key-file", membercerts.MemberKeyFile},
	{"peer-trusted-ca-file", membercerts.CAFile},
	{"cert-file", membercerts.MemberFile},
	{"key-file", membercerts.MemberKeyFile},
	{"trusted-ca-file", membercerts.CAFile},
}

// mountRemedies returns, for each certificate that etcd's container does not mount, how to mount it.
func mountRemedies(conf etcdconf.Config) map[string]string {
	remedies := map[string]string{}
	for _, f := range certFlags {
		if conf.ContainerLacks(f.flag) {
			remedies[f.flag] = conf.MountRemedy(filepath.Dir(conf.Get(f.flag)))
		}
	}
	return remedies
}

// certMounts checks that etcd's container can see its certificates. It reports only the first file, because the others
// are usually in the same directory.
func (c *check) certMounts() {
	if !c.inContainer {
		return
	}

	for _, f := range certFlags {
		if p, isHidden := c.hiddenCert(f.flag, f.file); isHidden {
			c.report(f.flag, p)
			return
		}
	}
}

func (c *check) hiddenCert(flag, file string) (p Problem, isHidden bool) {
	s := c.settings[flag]
	remedy, isUnmounted := c.unmounted[flag]
	isIssued := c.Certs != "" && s.From == etcdconf.Derived && s.Text == c.Certs.Path(file)
	isCovered := s.onHost != "" && !launch.SamePath(s.onHost, s.Text)

	switch {
	case isIssued && isUnmounted:
		p.Text = fmt.Sprintf("names %s, which etcd's container does not mount: %s, or %s",
			s.Text, c.moveTLSDir(), remedy)
	case isIssued && isCovered && !fspath.Exists(s.onHost):
		p.Text = fmt.Sprintf("names %s, where etcd's container finds the host's %s: %s",
			s.Text, s.onHost, c.moveTLSDir())
		p.Uncertain = c.process.mayPrepare(s.onHost)
	case isUnmounted && fspath.Exists(s.Text):
		p.Text = fmt.Sprintf("names %s, which etcd's container does not mount: unless its image has that file, %s",
			s.Text, remedy)
		p.Uncertain = true
	}

	return p, p.Text != ""
}
