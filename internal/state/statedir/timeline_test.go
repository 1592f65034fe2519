package statedir

import (
	"reflect"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/joiner"
)

// The sample is never rewritten.
func TestStoredTimeline(t *testing.T) {
	want := OwnTimeline{
		Cluster: 0xc1, Member: 0xa1, Revision: 7, DataCreated: time.Date(2027, 1, 10, 3, 12, 45, 0, time.UTC),
		Timeline: snapcatalog.Timeline{ID: "00000000000000b2", Parent: "00000000000000a1", Cluster: 0xc1},
	}
	got := TimelineFile("testdata/timeline-1.json").Read()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}

	own, successor := joiner.Disk{ClusterID: 0xc1, MemberID: 0xa1}, joiner.Disk{ClusterID: 0xc1, MemberID: 0xa2}
	if !got.IsOf(own) || got.IsOf(successor) || (OwnTimeline{}).IsOf(joiner.Disk{}) {
		t.Error("a record has to be about its own member, and no other")
	}
}
