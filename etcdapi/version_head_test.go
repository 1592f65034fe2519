package etcdapi

import (
	"io"
	"strings"
	"testing"
)

// TestVersionOutputIsBounded fills the buffer with io.Copy, as os/exec does.
func TestVersionOutputIsBounded(t *testing.T) {
	out, long := &limitedBuffer{}, strings.NewReader(strings.Repeat("x", 2*maxVersionOutput))
	if _, err := io.Copy(out, struct{ io.Reader }{long}); err != nil || out.kept.Len() != maxVersionOutput {
		t.Errorf("kept %d bytes: %v", out.kept.Len(), err)
	}
}
