// Package rolloutexec runs rolling operations against a real cluster. Package rollout defines the protocol and makes
// the decisions. This package reads and writes the keys in etcd, sends the heartbeats, and waits. The keys hold the
// Order, which is the coordinator's signed request to all hosts, and each host's report in reply to it. A permit in the
// Order allows one host to proceed.
//
// A Session is the coordinator's side, which restart --all, upgrade and secret rotate use. A Participant is the side of
// each host, which maintain runs.
package rolloutexec

import (
	"maps"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
)

// Keys holds the cryptographic keys with which a host signs, and those for which it requires a signature from other
// hosts.
type Keys struct{ Sign, Require signed.Keys }

// KeysOf returns the keys of all secrets in the secret file. A signature is required for each of them, with one
// exception during a rotation: the old secret, once this host's certificate shows that the host has switched away from
// it. Other hosts may have dropped the old secret already. Someone who has stolen it gains nothing, because a signature
// for the new secret is still required.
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
