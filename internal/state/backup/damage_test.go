package backup

import (
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

func TestDamagedDailySnapshotLeadsToTheOneBefore(t *testing.T) {
	b, timeline := BucketOfToken(fakes3.Start(t).Store(t, "etcd")), NewTimelineID()
	older := uploadSample(t, b, newKeys, timeline, 1, 2)
	newer := uploadSample(t, b, newKeys, timeline, 2, 3)
	putObject(t, b, newer.Name, []byte("cut off"))

	for _, name := range []string{"", newer.Name} {
		source := must(catalogOf(b, newKeys).Source(t.Context(), name, snapcatalog.Query{}, logrus.New()))
		source.Identities = sampleIdentities()
		if _, err := source.Check(t.Context()); err == nil || !strings.Contains(err.Error(), older.Name) {
			t.Errorf("with the argument %q: got %v", name, err)
		}
	}
}
