package startcheck

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/preflight"
)

// Certificate returns the reasons why other members would reject the peer certificates of e at these URLs, and the
// time at which the first certificate expires. The parameter own lists this host's certificate files, as given in
// elastic-etcd's flags or in the unit.
func (e Etcd) Certificate(own preflight.Files, urls []string, version joiner.Version, now time.Time) ([]joiner.Fault, time.Time) {
	c := check{Etcd: e, version: version}
	p := preflight.Peer{Files: own}
	if cert := e.path("peer-client-cert-file"); cert != "" && !c.is34() {
		p.ClientCert, p.ClientKey = cert, e.path("peer-client-key-file")
		if server := e.path("peer-cert-file"); server != "" { // own may hold the client certificate for outgoing connections
			p.Cert, p.Key = server, e.path("peer-key-file")
		}
	}
	p.Anonymous = c.isKnownUnset("peer-trusted-ca-file") && !c.mayBeOn("peer-client-cert-auth") && c.isSet("peer-cert-file")
	faults, expires := p.Check(urls, now)
	return slices.DeleteFunc(faults, func(f joiner.Fault) bool { return e.mayExistForEtcd(f.What) }), expires
}

// path returns the file that a flag names. It returns "" if the setting comes from an untrusted source, because
// root must not read a file that such a source has chosen.
func (e Etcd) path(flag string) string {
	if s := e.settings[flag]; s.Text != "" && !s.Untrusted {
		return cmp.Or(s.onHost, s.Text)
	}
	return ""
}

// mayExistForEtcd reports whether a file is missing for this process, but may exist when etcd starts. If it is
// certain to be missing then too, Check reports it.
func (e Etcd) mayExistForEtcd(path string) bool {
	_, err := os.Stat(path)
	if !errors.Is(err, fs.ErrNotExist) || !filepath.IsAbs(path) {
		return false
	}
	return e.hasUnknownWrapper || !e.process.seesSameFile(path)
}
