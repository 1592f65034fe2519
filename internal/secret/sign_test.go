package secret

import (
	"bytes"
	"encoding/hex"
	"testing"
)

// The key is that of: openssl kdf -keylen 32 -kdfopt digest:SHA256 -kdfopt hexkey:0101...01
// -kdfopt 'info:elastic-etcd 1 silence' HKDF
func TestDownRecordKeys(t *testing.T) {
	ca, err := of(bytes.Repeat([]byte{1}, keySize)).CA()
	if err != nil {
		t.Fatal(err)
	}
	const want = "18e87567a7ddf08f84b2c5a4bf81ae15cce352a4644df22e2c924c342de0740c"
	if keys := (CAs{ca}).DownSinceKeys(); len(keys) != 1 || hex.EncodeToString(keys[0]) != want {
		t.Errorf("%x, want %s", keys, want)
	}
}
