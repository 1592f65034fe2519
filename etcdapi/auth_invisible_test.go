package etcdapi

import (
	"strings"
	"testing"
)

// The password is sent exactly as it is in the file. If etcd rejects it, the error mentions invisible
// characters.
func TestInvisiblePartOfPassword(t *testing.T) {
	for password, want := range map[string]string{"a b": "", "ab ": "ends with a blank", "\ufeffab": "starts with a byte order mark"} {
		as := inFile(t, password).current()
		text := errWrongPassword(as, "is wrong").Error()
		if as.Password != password || strings.Contains(text, as.File+" "+want) != (want != "") {
			t.Errorf("%q is sent as %q: %s", password, as.Password, text)
		}
	}
}
