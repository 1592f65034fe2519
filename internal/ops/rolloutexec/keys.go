package rolloutexec

import (
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
)

// Keys holds the cryptographic keys with which a host signs, and those for which it requires a signature from other
// hosts. There is one key for each secret that the host has. The two sets differ only during a rotation: a host that
// has switched to the new secret no longer requires the old one, because other hosts may have dropped it.
type Keys struct{ Sign, Require signed.Keys }

// KeysOf returns a host's current keys.
func KeysOf(id settings.Identity) Keys {
	return Keys{Sign: id.SigningKeys(), Require: id.RequiredKeys()}
}
