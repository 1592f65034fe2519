package clusterconf

import (
	"crypto/fips140"
	"os"
	"os/exec"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
)

// Go reads the mode only when a program starts, so this test runs itself again.
func TestCredentialsInFIPSOnlyMode(t *testing.T) {
	if !fips140.Enforced() {
		cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "GODEBUG=fips140=only")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}

	keys := signed.Keys{"5e1c07aa": make([]byte, 32)}
	want := Credentials{"id", "secret"}
	const forUnknownSecret = "d556aaad:000000000000000000000000,"

	if got, err := DecryptCredentials(keys, forUnknownSecret+EncryptCredentials(keys, want)); got != want {
		t.Errorf("got %v (%v), want %v", got, err, want)
	}
}
