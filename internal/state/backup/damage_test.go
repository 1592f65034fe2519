package backup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

func TestDamagedDailySnapshotLeadsToTheOneBefore(t *testing.T) {
	b, timeline := BucketOfToken(fakes3.Start(t).Store(t, "etcd")), NewTimelineID()
	older := uploadSample(t, b, newKeys, timeline, 1, 2)
	newer := uploadSample(t, b, newKeys, timeline, 2, 3)
	putObject(t, b, newer.Name, []byte("cut off"))

	for _, name := range []string{"", newer.Name} {
		source := must(catalogOf(b, newKeys).Source(t.Context(), name, snapcatalog.Query{}, logrus.New()))
		source.Identities = sampleIdentities()
		want := fmt.Sprintf("elastic-etcd restore --timeline=%s --at=%d %s", timeline, older.Revision, format.ShellWord(b.Location("")))
		if _, err := source.Check(t.Context()); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("with the argument %q: got %v, want the line %s", name, err, want)
		}
	}
}
