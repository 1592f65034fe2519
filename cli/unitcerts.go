package cli

import (
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/preflight"
)

// peerFiles takes the peer certificate from the unit, unless flags name one. It is
// checked, and used to ask peers if it is valid. An invalid one must not keep this host
// from resuming.
func (t *target) peerFiles(s settings) settings {
	if s.own != (preflight.Files{}) {
		return s
	}
	s.own = preflight.Files{CA: t.path("peer-trusted-ca-file"), Cert: t.path("peer-cert-file"), Key: t.path("peer-key-file")}
	if files := etcdapi.TLSFiles(s.own); files.Cert != "" && files.Check() == nil {
		s.peer = files
	}
	return s
}

// path returns a file that the unit sets for etcd, "" without one.
func (t *target) path(flag string) string {
	value := t.setting(flag)
	if value == "" {
		return ""
	}
	return t.unit.Path(value)
}
