package etcdapi

import (
	"strings"
	"testing"
)

// The password is sent as the file has it. If it is rejected, the error names what an editor hides.
func TestUnseenPartOfPassword(t *testing.T) {
	for password, want := range map[string]string{"a b": "", "ab ": "ends with a blank", "\ufeffab": "starts with a byte order mark"} {
		as := inFile(t, password).now()
		text := errWrongPassword(as, "is wrong").Error()
		if as.Password != password || strings.Contains(text, as.File+" "+want) != (want != "") {
			t.Errorf("%q is sent as %q: %s", password, as.Password, text)
		}
	}
}
