package generator

import (
	"errors"
	"strings"
	"testing"
)

// TestKernelLine checks that long lines are truncated, because the kernel would drop them.
func TestKernelLine(t *testing.T) {
	for why, want := range map[string]string{
		"first\nsecond":            "first; second\n",
		strings.Repeat("ö", 10000): "öö...\n",
	} {
		line := kernelLine(errors.New(why))
		if !strings.HasPrefix(line, "<3>"+Name+"[") || !strings.HasSuffix(line, want) || len(line) > 950 {
			t.Errorf("%d bytes: %s, want %q at the end", len(line), line, want)
		}
	}
}
