package headbuffer

import (
	"io"
	"strings"
	"testing"
)

// The test fills the buffer with io.Copy, as os/exec does.
func TestBuffer(t *testing.T) {
	for text, wantOverflow := range map[string]bool{"abc": false, "abcdef": true} {
		overflowed := false
		b := &Buffer{Limit: 3, OnOverflow: func() { overflowed = true }}
		_, err := io.Copy(b, struct{ io.Reader }{strings.NewReader(text)})
		if err != nil || string(b.Kept) != "abc" || overflowed != wantOverflow {
			t.Errorf("%s: kept %q, overflowed: %t, %v", text, b.Kept, overflowed, err)
		}
	}
}
