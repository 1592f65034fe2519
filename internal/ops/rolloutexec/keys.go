package rolloutexec

import (
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
)

// Keys holds the cryptographic keys with which a host signs, and those for which it requires a signature from other
// hosts.
type Keys struct{ Sign, Require signed.Keys }

// KeysOf returns a host's current keys.
func KeysOf(id settings.Identity) Keys {
	return Keys{Sign: id.SigningKeys(), Require: id.RequiredKeys()}
}
