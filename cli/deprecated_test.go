package cli

import (
	"io"
	"strings"
	"testing"
)

func TestGeneratorName(t *testing.T) {
	var page strings.Builder
	if code := Run(t.Context(), []string{GeneratorName, "--help"}, nil, &page, io.Discard); code != 0 || !strings.HasPrefix(page.String(), "elastic-etcd generator - ") {
		t.Errorf("exit code %d: %s", code, &page)
	}
}
