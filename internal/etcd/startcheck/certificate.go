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

// Certificate returns why members would reject the peer certificates of e at these URLs, and when
// the first stops being valid. own are the files that are known for it, from flags or the unit.
func (e Etcd) Certificate(own preflight.Files, urls []string, version joiner.Version, now time.Time) ([]joiner.Fault, time.Time) {
	c := check{Etcd: e, version: version}
	p := preflight.Peer{Files: own}
	if cert := e.path("peer-client-cert-file"); cert != "" && !c.is34() {
		p.ClientCert, p.ClientKey = cert, e.path("peer-client-key-file")
		if server := e.path("peer-cert-file"); server != "" { // own may be the pair for calls
			p.Cert, p.Key = server, e.path("peer-key-file")
		}
	}
	p.Anonymous = c.lacks("peer-trusted-ca-file") && !c.mayBeOn("peer-client-cert-auth") && c.given("peer-cert-file")
	faults, ends := p.Check(urls, now)
	return slices.DeleteFunc(faults, func(f joiner.Fault) bool { return e.comesLater(f.What) }), ends
}

// path returns the file that a flag names, if root may read it on that word.
func (e Etcd) path(flag string) string {
	if s := e.settings[flag]; s.Text != "" && !s.Untrusted {
		return cmp.Or(s.onHost, s.Text)
	}
	return ""
}

// comesLater reports whether a file is missing here, but may be there for etcd. If it is not,
// Check reports it.
func (e Etcd) comesLater(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist) && filepath.IsAbs(path) && (e.unsure || !e.process.sees(path))
}
