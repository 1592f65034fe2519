// Package rolloutexec runs rolling operations against a real cluster. Package rollout defines the protocol and makes
// the decisions. This package reads and writes the keys in etcd, sends the heartbeats, and waits.
//
// A Session is the coordinator's side, which restart --all, upgrade and secret rotate use. A Follower is the side of
// each host, which maintain runs.
package rolloutexec

import (
	"maps"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
)

// Keys are the keys with which a host signs, and the keys whose signatures it requires from other hosts.
type Keys struct{ Sign, Require rollout.Keys }

// KeysOf returns the keys of all secrets in the secret file. All are required, except for the secret that this host's
// certificate names as its previous one. Other hosts may have dropped that secret already, and someone who has stolen
// it gains nothing, because the new secret is still required.
func KeysOf(s settings.Settings) Keys {
	k := Keys{Sign: s.CAs.RolloutKeys()}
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
