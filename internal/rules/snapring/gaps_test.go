package snapring

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"
	"time"
)

func minute(n int) time.Time { return time.Date(2026, 12, 1, 0, n, 0, 0, time.UTC) }

func pause(from, until int) Gap { return Pause(minute(from), minute(until)) }

// loss is between the minutes 600 and 610.
func loss(first, last int64) Gap {
	return Gap{From: minute(600), Until: minute(610), First: first, Last: last}
}

func windowWith(gaps ...Gap) Window { return Window{From: minute(0), Oldest: 1}.WithGaps(gaps) }

func TestGapsBesideOtherRings(t *testing.T) {
	newHost := Window{From: minute(605), Oldest: 15}
	for name, c := range map[string]struct {
		own    Gap
		others []Window
		want   []Gap
	}{
		"alone":                    {loss(10, 19), nil, []Gap{loss(10, 19)}},
		"an empty ring":            {loss(10, 19), []Window{{}}, []Gap{loss(10, 19)}},
		"a whole ring":             {loss(10, 19), []Window{windowWith()}, nil},
		"other revisions":          {loss(10, 19), []Window{windowWith(loss(20, 29))}, nil},
		"one revision in common":   {loss(10, 20), []Window{windowWith(loss(20, 29))}, []Gap{loss(20, 20)}},
		"two rings together":       {loss(10, 29), []Window{windowWith(loss(10, 19)), windowWith(loss(20, 29))}, nil},
		"a pause has the revision": {loss(10, 19), []Window{windowWith(pause(600, 610))}, nil},
		"a ring that began later":  {loss(10, 19), []Window{newHost}, []Gap{loss(10, 14)}},

		"reboots in turn":        {pause(10, 20), []Window{windowWith(pause(19, 30))}, nil},
		"reboots together":       {pause(10, 20), []Window{windowWith(pause(15, 30))}, []Gap{pause(15, 20)}},
		"a loss lacks the times": {pause(600, 610), []Window{windowWith(loss(10, 19))}, []Gap{pause(600, 610)}},
		"before the other ring":  {pause(600, 610), []Window{newHost}, []Gap{pause(600, 605)}},
		"all clocks set back":    {pause(20, 10), []Window{windowWith(pause(20, 10))}, []Gap{pause(20, 10)}},
	} {
		if got := windowWith(c.own).Beside(c.others).Gaps; fmt.Sprint(got) != fmt.Sprint(c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestManyGapsFitIntoTheHostInfo(t *testing.T) {
	const revision = 1 << 60
	var gaps []Gap
	for i := range 1000 {
		gaps = append(gaps, pause(20*i, 20*i+10), loss(revision+int64(2*i), revision+int64(2*i)))
	}

	w := windowWith(gaps...)
	if stored, err := json.Marshal(w); err != nil || len(stored) > 1300 {
		t.Errorf("the window has %d bytes: %v", len(stored), err)
	}
	for _, g := range gaps {
		if windowWith(g).Beside([]Window{w}).LastGap.IsZero() {
			t.Fatalf("the window hides %v", g)
		}
	}
}

func TestEachNewGapIsPublished(t *testing.T) {
	if windowWith(pause(10, 20)).Resembles(windowWith(pause(10, 20), pause(30, 40))) {
		t.Error("the second gap is not worth a write, so the other hosts would count on this one")
	}
}

// The sample is never rewritten.
func TestStoredGaps(t *testing.T) {
	stored, err := os.ReadFile("testdata/window-gaps.json")
	if err != nil {
		t.Fatal(err)
	}

	var got Window
	err = json.Unmarshal(stored, &got)
	if want := windowWith(pause(10, 20), loss(10, 19)); err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %v, want %v: %v", got, want, err)
	}
}
