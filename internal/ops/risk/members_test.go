package risk

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// A host whose disk is missing must first mount it, and must not be told to replace or evict anything.
func TestMissingDiskIsTheRemedy(t *testing.T) {
	for name, change := range map[string]func(*Facts){
		"its member is down": func(f *Facts) { stop(f, 1) },
		"no quorum":          func(f *Facts) { f.Status.Quorum = false },
		"it is no member":    func(f *Facts) { f.Status.Self = 0 },
	} {
		f := healthy(3)
		f.Status.Unmounted = &joiner.Unmounted{Dir: "/disk/etcd", Point: "/disk", File: "/record"}
		change(f)
		found := quorum(*f)
		if len(found) != 1 {
			t.Fatalf("%s: the findings are %+v, want one", name, found)
		}
		if steps := found[0].Advice().String(); !strings.HasPrefix(steps, "Mount the disk at /disk") || containsAny(steps, []string{"evict", "replace"}) {
			t.Errorf("%s: the steps are %q", name, steps)
		}
	}
}

// After a recovery, the cluster is healthy without the member whose data this was.
func TestDamagedDataOfRemovedMemberIsATrouble(t *testing.T) {
	f := healthy(3)
	f.Status.Self, f.Disk = 0, joiner.Disk{State: joiner.DiskDamaged, MemberID: 9}
	f.Faults.IsDamaged = true
	if found := quorum(*f); len(found) != 1 || !strings.Contains(found[0].Advice().String(), "repair --yes --members=9") {
		t.Errorf("the findings are %+v, want one with a repair", found)
	}
}

func TestDamagedDataOnFullDiskNeedsRoomFirst(t *testing.T) {
	f := healthy(3)
	f.Status.Self, f.Disk = 0, joiner.Disk{State: joiner.DiskDamaged, MemberID: 9, Short: "2 MB are free"}
	f.Faults.IsDamaged = true
	if steps := quorum(*f)[0].Advice().String(); !strings.HasPrefix(steps, "Free space") || !strings.Contains(steps, "repair --yes") {
		t.Errorf("the steps are %q, want room before the repair", steps)
	}
}

func TestDamagedDataSaysWhatAStartDoes(t *testing.T) {
	for outlook, want := range map[joiner.SelfRepairOutlook]string{
		{Repairs: true}:                     "systemctl start",
		{Text: "it does not, for a reason"}: "It does not, for a reason",
	} {
		f := healthy(3)
		f.Unit, f.Status.Self, f.Disk = "etcd.service", 0, joiner.Disk{State: joiner.DiskDamaged, MemberID: 9}
		f.Faults.IsDamaged, f.Outlook.SelfRepair = true, outlook

		found := quorum(*f)[0]
		shown := found.Text + found.Advice().String()
		if !strings.Contains(shown, want) || strings.Contains(shown, "repair --yes") == outlook.Repairs {
			t.Errorf("%+v: got %q, want %q, and the command repair only if a start is not enough", outlook, shown, want)
		}
	}
}

func TestReplacedHostIsToldToLeave(t *testing.T) {
	for size, want := range map[int]string{3: "elastic-etcd leave", 5: "systemctl start"} {
		f := healthy(3)
		f.Size, f.Policy.Unit, f.Disk = size, "etcd.service", joiner.Disk{State: joiner.DiskData}
		f.Status.Self, f.Status.Data, f.Status.Cluster.Size = 0, joiner.OwnRemoved, size
		if got := idleHost(*f)[0].Remedy[0].String(); !strings.Contains(got, want) {
			t.Errorf("with a size of %d, the first step is %q, want %q", size, got, want)
		}
	}
}

func TestRemovedMemberOnFullDiskNeedsRoomFirst(t *testing.T) {
	f := healthy(3)
	f.Size, f.Policy.Unit, f.Disk = 5, "etcd.service", joiner.Disk{State: joiner.DiskData, Short: "2 MB are free"}
	f.Status.Self, f.Status.Data, f.Status.Cluster.Size = 0, joiner.OwnRemoved, 5
	if got := idleHost(*f)[0].Remedy[0].String(); !strings.Contains(got, f.Disk.Short) {
		t.Errorf("the first step is %q, want room", got)
	}
}

func TestMemberThatStaysFullIsNamed(t *testing.T) {
	for name, c := range map[string]struct {
		sizes   [3]int64 // of a quota of 1000
		isNamed bool
	}{
		"all are full":          {[3]int64{850, 1100, 1000}, false},
		"the others were freed": {[3]int64{100, 1000, 100}, true},
	} {
		f := healthy(3)
		f.Status.Cluster.Alarms = []string{joiner.AlarmNoSpace}
		for i, size := range c.sizes {
			f.Status.Cluster.Members[i].Details.DBSize = size
		}

		got := alarms(*f)[0].Remedy.String()
		if strings.Contains(got, "the host of n2, run: elastic-etcd maintain --nospace") != c.isNamed {
			t.Errorf("%s: the remedy is %q", name, got)
		}
	}
}

func TestStoppedOutvotedMemberIsNotMerelyDown(t *testing.T) {
	f := healthy(3)
	member(f, 3).Health = joiner.Health{}
	f.Status.Divergence = joiner.Divergence{Agreeing: []joiner.ID{1, 2}, Differing: []joiner.ID{3}}
	r := hashesDiffer(*f)[0]
	if strings.Contains(r.Text, "clients read") || !slices.Contains(r.Hides, MemberDown) {
		t.Errorf("got %+v, want no word of its clients, and no advice to start it", r)
	}
}
