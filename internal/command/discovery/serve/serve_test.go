package serve

import (
	"net"
	"os"
	"path/filepath"
	"testing"
)

func TestAnyoneCanCreate(t *testing.T) {
	for _, c := range []struct {
		at      net.Addr
		options Options
		want    bool
	}{
		{&net.TCPAddr{IP: net.IPv4zero}, Options{}, true},
		{&net.TCPAddr{IP: net.IPv6zero}, Options{}, true},
		{&net.TCPAddr{}, Options{}, true},
		{&net.TCPAddr{IP: net.IPv4(10, 0, 0, 1)}, Options{AdminTokenFile: "x", CertFile: "c", KeyFile: "k"}, true},
		{&net.TCPAddr{IP: net.IPv4(10, 0, 0, 1)}, Options{NewTokenFile: "x"}, false},
		{&net.TCPAddr{IP: net.IPv4(10, 0, 0, 1)}, Options{TrustedCAFile: "x"}, false},
		{&net.TCPAddr{IP: net.IPv4(127, 0, 0, 9)}, Options{}, false},
		{&net.TCPAddr{IP: net.IPv6loopback}, Options{}, false},
		{&net.UnixAddr{Name: "/run/d.sock", Net: "unix"}, Options{}, false},
	} {
		if got := anyoneCanCreate(c.options, c.at); got != c.want {
			t.Errorf("%v %+v: %v", c.at, c.options, got)
		}
	}
}

// TestSecretChecker: only the exact secret is accepted. Without a file, no secret is needed.
func TestSecretChecker(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("a secret of the operator\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	for path, want := range map[string]map[string]bool{file: {"a secret of the operator": true, "a secret of the operator\n": false, "another secret of one": false, "b secret of the operator": false, "a secret of the operato": false, "": false}, "": nil} {
		may, err := secretChecker("file", path)
		if err != nil || (may == nil) != (want == nil) {
			t.Fatalf("%q: %v", path, err)
		}
		for sent, so := range want {
			if may(sent) != so {
				t.Errorf("%q: %v", sent, !so)
			}
		}
	}
}
