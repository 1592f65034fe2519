// Package rolloutexec carries out the rules of package rollout: a Session those of the command, and Follow
// those of a host.
package rolloutexec

import (
	"maps"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
)

// Keys are those with which a host signs, and those that it requires of others.
type Keys struct{ Sign, Require rollout.Keys }

// KeysOf returns the keys of all secrets in the file. Only the secret that this host's certificate
// names as its former one is not required: other hosts may have dropped it already, and its thief gains
// nothing, because the new one is required.
func KeysOf(s settings.Settings) Keys {
	k := Keys{Sign: s.CAs.OrderKeys()}
	k.Require = maps.Clone(k.Sign)
	if s.Certs == nil {
		return k
	}
	cert := s.Certs.Dir.Certificate(membercerts.MemberFile)
	if cert == nil {
		return k
	}
	if signer, former := s.CAs.SignerOf(cert), secret.FormerOf(cert); signer != nil && signer.ID != former {
		delete(k.Require, former)
	}
	return k
}
