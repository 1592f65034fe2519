package risk

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestOwnErrorOfBucketIsQuoted(t *testing.T) {
	s := newScene(false)
	slices.Reverse(s.Status.Cluster.Members) // etcd orders them by their random IDs
	s.Backup.Hosts = map[joiner.ID]snapcatalog.BackupReport{}
	for _, m := range s.Status.Cluster.Members {
		s.Backup.Hosts[m.ID] = snapcatalog.BackupReport{Kind: snapcatalog.ToBucket, Error: fmt.Sprintf("HTTP 50%d", m.ID)}
	}

	found := unreadableBackups(*s.Facts)
	if len(found) != 1 || !strings.Contains(found[0].Brief(), "(this host) cannot read") || !strings.Contains(found[0].Brief(), "HTTP 501") {
		t.Errorf("got %v, want one finding with the error of member 1", found)
	}
}
