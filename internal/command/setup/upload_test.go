package setup

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

func TestUploadWarnings(t *testing.T) {
	if got := uploadWarnings(true, nil); len(got) != 1 || !strings.Contains(got[0], "ELASTIC_ETCD_SNAPSHOT_RUN") {
		t.Errorf("a group without an upload gets %q", got)
	}
	if got := uploadWarnings(true, environ.Vars{"ELASTIC_ETCD_SNAPSHOT_RUN=/usr/local/bin/etcd-upload"}); got != nil {
		t.Errorf("a group with an upload gets %q", got)
	}
	if got := uploadWarnings(false, nil); got != nil {
		t.Errorf("a host without --group gets %q", got)
	}
}
