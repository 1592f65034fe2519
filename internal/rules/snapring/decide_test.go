package snapring

import (
	"math"
	"slices"
	"testing"
	"time"
)

var noon = time.Date(2026, 1, 8, 12, 0, 0, 0, time.UTC)

// usualTick is that of the writer of a large database. Its ring has three snapshots, of which the newest is a day old.
func usualTick() tick {
	slot := func(name string, revision int64, days time.Duration) Slot {
		since := noon.Add(-days * 24 * time.Hour)
		return Slot{Name: name, Size: 500e6, From: revision, Revision: revision, Since: since, Until: noon, Basis: name}
	}
	newest, lastTick := slot("c", 300, 1), noon.Add(-time.Minute)
	return tick{
		Settings{Member: 1, Budget: DefaultBudget},
		Observation{
			Now:           noon,
			Index:         Index{Claim: Claim{Member: 1}, Slots: []Slot{slot("a", 100, 6), slot("b", 200, 4), newest}},
			HasIndex:      true,
			IsIndexIntact: true,
			ClaimAge:      time.Minute,
			Database:      Database{Revision: 400, Size: 500e6},
			Newest:        Newest{Revision: 300, Size: 500e6, Time: newest.Since, Saved: 390, Seen: 390, Confirmed: lastTick},
			Chain:         Chain{Revision: 390, HasOpenSegment: true},
			Disk:          Disk{Free: math.MaxInt64},
		},
	}
}

// play returns the steps of a tick in which SaveChanges has a result.
func (t tick) play(result ChainState) (actions []Action, last Step) {
	for {
		last = Decide(t.Settings, t.Observation)
		actions, t.Done = append(actions, last.Action), last.Action
		switch last.Action {
		case SaveChanges:
			t.Chain.State = result
		case StandBy, Postpone, StartTimeline, SaveSnapshot, Fail, Confirm:
			return actions, last
		}
	}
}

func (t *tick) failOnNewest() {
	t.Newest, t.Chain, t.Index.Slots[2].Unreadable = Newest{}, Chain{State: Failing}, true
}

func TestDecide(t *testing.T) {
	reading := func(rest ...Action) []Action { return append([]Action{ReadNewest, ReadRing}, rest...) }
	recently := noon.Add(-5 * time.Minute)
	for _, c := range []struct {
		name   string
		edit   func(*tick)
		result ChainState
		want   []Action
		need   Need
	}{
		{"a usual minute", func(*tick) {}, Saved, reading(SaveChanges, Confirm), NoNeed},
		{"another writer", func(t *tick) { t.Member = 2 }, 0, []Action{StandBy}, NoNeed},
		{"a suspect for another writer",
			func(t *tick) { t.Member, t.HasReports = 2, true }, 0, []Action{ReportSuspects, StandBy}, NoNeed},
		{"a suspect during another writer's snapshot",
			func(t *tick) { t.Member, t.HasReports, t.Index.Claim.Attempts = 2, true, 1 },
			0, []Action{StandBy}, NoNeed},
		{"a writer that has missed a tick", func(t *tick) { t.Member, t.ClaimAge = 2, 80*time.Second },
			Saved, reading(RenewClaim, SaveChanges, Confirm), NoNeed},
		{"a full segment",
			func(t *tick) { t.Chain.HasOpenSegment = false }, Saved, reading(RenewClaim, SaveChanges, Confirm), NoNeed},
		{"a damaged file",
			func(t *tick) { t.HasDamaged = true }, Saved, reading(RenewClaim, Prune, SaveChanges, Confirm), NoNeed},
		{"a longer interval", func(t *tick) { t.Delay = 9 * time.Minute }, 0, []Action{ReadNewest, Postpone}, NoNeed},
		{"a longer interval, and a wrong index", func(t *tick) { t.Delay, t.IsIndexIntact = 9*time.Minute, false },
			Saved, reading(SaveChanges, Confirm), NoNeed},
		{"reverted machines", func(t *tick) { t.Database.Revision = 350 }, 0, reading(StartTimeline), NoNeed},
		{"a small database", func(t *tick) { t.Database.Size, t.Newest.Size = 1e6, 1e5 }, 0, reading(SaveSnapshot), Routine},
		{"half a week",
			func(t *tick) { t.Newest.Time = noon.Add(-halfAWeek) }, Saved, reading(SaveChanges, SaveSnapshot), Routine},
		{"a new user", func(t *tick) { t.Chain.IsBridged = true }, Saved, reading(SaveChanges, SaveSnapshot), Bridged},
		{"a second new user",
			func(t *tick) { t.Chain.IsBridged, t.Newest.Time, t.Index.Early.Time = true, recently, recently },
			Saved, reading(SaveChanges, Confirm), NoNeed},
		{"auth after a new user",
			func(t *tick) { t.Newest.LacksAuth, t.Newest.Time, t.Index.Early.Time = true, recently, recently },
			Saved, reading(SaveChanges, SaveSnapshot), Urgent},
		{"a compaction", func(t *tick) { t.Newest.Time = recently }, Broken, reading(SaveChanges, SaveSnapshot), Interrupted},
		{"a second compaction", func(t *tick) { t.Newest.Time, t.Index.Early = recently, Early{recently, true} },
			Broken, reading(SaveChanges, Confirm), NoNeed},
		{"a rotation", func(*tick) {}, OtherBasis, reading(SaveChanges, SaveSnapshot), Urgent},
		{"a failed upload", func(*tick) {}, Failing, reading(SaveChanges, Confirm), NoNeed},
		{"a second failed upload",
			func(t *tick) { t.HasFailedBefore = true }, Failing, reading(SaveChanges, SaveSnapshot), Failed},
		{"an unreadable snapshot", (*tick).failOnNewest, 0, reading(Fail), NoNeed},
		{"the same again", func(t *tick) { t.failOnNewest(); t.HasFailedBefore = true }, 0, reading(SaveSnapshot), Failed},
		{"the same for its successor",
			func(t *tick) { t.failOnNewest(); t.HasFailedBefore, t.Index.Replaced = true, recently },
			0, reading(Fail), NoNeed},
		{"an unreadable snapshot on reverted machines", func(t *tick) { t.failOnNewest(); t.Database.Revision = 250 },
			0, reading(StartTimeline), NoNeed},
		{"an intact suspect", func(t *tick) { t.Chain.HasSuspect = true }, Saved, reading(SaveChanges, SaveSnapshot), Failed},
		{"the same again soon", func(t *tick) { t.Chain.HasSuspect, t.Index.Replaced = true, recently },
			Saved, reading(SaveChanges, Confirm), NoNeed},
	} {
		in := usualTick()
		c.edit(&in)
		if got, last := in.play(c.result); !slices.Equal(got, c.want) || last.Snapshot.Need != c.need {
			t.Errorf("%s: the steps are %v with the need %d, want %v with %d", c.name, got, last.Snapshot.Need, c.want, c.need)
		}
	}
}

func TestWhatMakesRoomBesideAnUnreadableSnapshot(t *testing.T) {
	for _, c := range []struct {
		name string
		edit func(*tick)
		want string // the freed slots
	}{
		{"the first failure of a day", func(t *tick) { t.Index.Replaced = time.Time{} }, ""},
		{"a later one, with two readable snapshots", func(*tick) {}, ""},
		{"a later one, with three", func(t *tick) {
			t.Index.Slots = slices.Insert(t.Index.Slots, 0, Slot{Name: "z", Revision: 1, Until: noon})
		}, "z"},
		{"two unreadable ones", func(t *tick) { t.Index.Slots[1].Unreadable = true }, "b"},
		{"a disk that has just become full", func(t *tick) { t.Disk = Disk{Free: 1e9, Needed: 1.1e9} }, ""},
		{"a disk that stays full",
			func(t *tick) { t.Disk, t.Now = Disk{Free: 1e9, Needed: 1.1e9}, noon.Add(time.Hour) }, "c"},
	} {
		in := usualTick()
		in.failOnNewest()
		in.Budget, in.HasFailedBefore, in.Index.Replaced = 1, true, noon.Add(-time.Hour)
		c.edit(&in)

		var got string
		_, last := in.play(Failing)
		for _, s := range last.Snapshot.Freed {
			got += s.Name
		}
		if last.Action != SaveSnapshot || got != c.want {
			t.Errorf("%s: the step %d frees %q, want a snapshot that frees %q", c.name, last.Action, got, c.want)
		}
	}
}
