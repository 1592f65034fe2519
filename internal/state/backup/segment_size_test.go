package backup

import (
	"context"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
)

// directoryWithoutSizes delivers files, but fails to report their sizes.
type directoryWithoutSizes struct{ Directory }

func (directoryWithoutSizes) Size(context.Context, string) (int64, error) { return 0, syscall.EIO }

func TestUnreadableSizeOfSegmentIsNotBlamedOnManifest(t *testing.T) {
	store := directoryWithoutSizes{Directory(t.TempDir())}
	name := string(NewTimelineID()) + "-0001" + records.Segment.Name
	m := SegmentManifest{Format: SegmentFormat, Name: name, Size: 2, After: 1, Revision: 2}
	stored := signed.SignJSON(newKeys, records.SegmentManifest.Kind, m)
	must(0, os.WriteFile(store.Location(ManifestName(name)), stored, 0o600))

	s := must(Catalog{Keys: newKeys}.SkippingUnreadable().DescribeSegment(t.Context(), store, File{Name: name, Size: 1}))
	if want := "cannot be read: "; s.Damage == nil || !strings.HasPrefix(s.Damage.Error(), want) {
		t.Errorf("the segment's damage is %v, want %q", s.Damage, want)
	}
}
