// Package agekeys generates keys for the tests of encrypted snapshots.
package agekeys

import "filippo.io/age"

// NewClassic returns a key that is not post-quantum. Most users have such keys, and Debian's age reads no others.
func NewClassic() (*age.X25519Identity, error) {
	//lint:ignore SA1019 age deprecates these keys, but elastic-etcd has to support them
	return age.GenerateX25519Identity()
}
