package kubernetes

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

func TestWithDependents(t *testing.T) {
	all := objects(secret, deployment, replicaSet, pod, widget, widget.as("other", "far"), secret.as("other", "foreign"),
		pod.as("other", "forged"), stored{dir: "example.com/shop", name: "cluster-wide"})

	for root, want := range map[stored]string{
		shop:       "shop secret web web-1 web-1-a widget",
		deployment: "web web-1 web-1-a",
		definition: "widgets.example.com widget far",
		claim:      "data",
	} {
		roots := Roots(objects(root))
		if got := namesOf(roots.WithDependents(filter.Keep(all, roots.Candidates()))); got != want {
			t.Errorf("%s takes %q, want %q", root.name, got, want)
		}
	}
}

func TestWriteOrder(t *testing.T) {
	all := objects(secret, pod, job.ownedBy(doneJob), doneJob.ownedBy(job), replicaSet, deployment, claim, shop, definition)

	if got, want := namesOf(WriteOrder(all)), "shop widgets.example.com data web web-1 web-1-a job done secret"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func undoOf(family []stored, now ...stored) *Undo {
	u := NewUndo(objects(family...))
	for _, s := range now {
		u.Observe(s.key(), s.value())
	}
	return u
}

func TestVerdicts(t *testing.T) {
	headless := inShop("services/specs", "v1", "Service", "headless", field(2, field(3, "None")))
	want := map[stored]Verdict{
		shop:                                   {},
		deployment:                             {},
		replicaSet:                             {},
		doneJob:                                {},
		headless:                               {},
		pod:                                    {Reason: Recreated},
		widget.marked():                        {Reason: Terminating},
		widget.as("gone", "far"):               {Reason: Orphaned},
		job.as("shop", "part").ownedBy(widget): {Reason: Orphaned},
		service:                                {Allocated, "another Service has its address 10.96.0.7"},
		nodePort:                               {Allocated, "another Service has its node port 30080"},
		claim:                                  {Note: "its volume disk is gone"},
		job:                                    {Note: "this Job had not finished, and will run again"},
	}

	got := undoOf(slices.Collect(maps.Keys(want)), service.as("other", "a"), nodePort.as("other", "b")).Verdicts()
	for s, verdict := range want {
		if got[s.key()] != verdict {
			t.Errorf("%s: got %q, want %q", s.key(), got[s.key()], verdict)
		}
	}
}

func TestUnderWay(t *testing.T) {
	for name, c := range map[string]struct {
		now  []stored
		want bool
	}{
		"all are gone":            {},
		"half are restored":       {now: []stored{shop, deployment}},
		"a Pod is stuck":          {now: []stored{pod.marked()}},
		"the namespace is marked": {[]stored{shop.marked()}, true},
		"garbage is left":         {[]stored{shop, replicaSet}, true},
	} {
		if _, got := undoOf([]stored{shop, deployment, replicaSet, pod}, c.now...).UnderWay(); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestDeletionBeginsAtTheTop(t *testing.T) {
	for name, c := range map[string]struct {
		marked, deleted []stored
		want            stored
	}{
		"namespace":  {[]stored{shop, claim}, []stored{claim, secret}, shop},
		"finalizer":  {[]stored{claim, claim}, []stored{claim}, claim},
		"owner":      {nil, []stored{deployment, replicaSet, pod}, deployment},
		"definition": {[]stored{definition}, []stored{widget}, definition},
	} {
		var history Deletions
		for _, s := range []stored{shop, claim, secret, deployment, replicaSet, pod, definition, widget} {
			history.Put(s.key(), s.value(), 5, 5)
		}
		for i, s := range c.marked {
			history.Put(s.key(), s.marked().value(), 5, int64(10+i))
		}

		var last *Deletion
		for i, s := range c.deleted {
			last = history.Delete(s.key(), int64(10+len(c.marked)+i))
		}

		if got, want := fmt.Sprint(last.Object.Key, " at ", last.Before), c.want.key()+" at 9"; got != want {
			t.Errorf("%s: the undo is %s, want %s", name, got, want)
		}
	}
}

func TestUsesOnly(t *testing.T) {
	busy := Load{Watchers: 60, OpenFiles: 100}
	for name, c := range map[string]struct {
		own, other Load
		want       bool
	}{
		"only server":             {busy, Load{1, 25}, true},
		"spread":                  {busy, Load{30, 25}, false},
		"the other has restarted": {busy, Load{1, 95}, false},
		"stopped":                 {Load{1, 60}, Load{0, 25}, false},
	} {
		if got := UsesOnly(c.own, []Load{c.other}); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
