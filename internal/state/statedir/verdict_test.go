package statedir

import (
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/joiner"
)

// The samples are never rewritten.
func TestStoredVerdicts(t *testing.T) {
	at := func(date string) time.Time {
		parsed, err := time.Parse(time.DateTime, date)
		must(t, err)
		return parsed
	}

	for history, want := range map[string]divergence.Verdict{
		"testdata": {
			Tried: at("2026-12-26 11:00:00"), Compared: at("2026-12-26 10:00:00"), Revision: 42,
			Differing: []divergence.Suspect{{ID: 0xa1, Name: "n1"}, {ID: 0xb2, Name: "n2"}}, Tied: true,
		},
		"testdata/verdict-tied-1": {
			Tried: at("2027-01-10 11:00:00"), Compared: at("2027-01-10 11:00:00"), Revision: 42, Tied: true, Majority: []joiner.ID{0xa1},
			Differing: []divergence.Suspect{{ID: 0xa1, Name: "n1"}, {ID: 0xd4, Name: "n4", Agrees: true}, {ID: 0xe5, Name: "n5", Agrees: true}},
		},
		"testdata/diverged-1": {Confirmed: 0xa1},
		"testdata/verdict-1": {
			Tried: at("2027-01-10 11:00:00"), Compared: at("2027-01-10 10:00:00"), Equal: at("2027-01-09 10:00:00"),
			Sampled: at("2027-01-10 11:30:00"), Revision: 42,
			Differing: []divergence.Suspect{{ID: 0xa1, Name: "n1", IsOutvoted: true}}, Majority: []joiner.ID{0xb2, 0xc3},
			Confirmed: 0xa1, Recorded: at("2027-01-10 11:30:00"), Adopted: at("2027-01-10 11:31:00"),
		},
	} {
		if got := VerdictFileOf(history, 0xc1, 0xa1).Read(); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", history, got, want)
		}
	}
}

func TestStoredMarkMovesIntoTheVerdict(t *testing.T) {
	history := t.TempDir()
	must(t, os.CopyFS(history, os.DirFS("testdata/diverged-1")))
	file := VerdictFileOf(history, 0xc1, 0xa1)
	if VerdictFileOf(history, 0xc1, 0xb2).Read().Outvotes(0xb2) {
		t.Error("the mark of a former member outvotes its successor")
	}

	must(t, file.Save(file.Read()))
	if !file.Read().Outvotes(0xa1) {
		t.Error("the mark was lost")
	}
	must(t, file.Save(divergence.Verdict{}))
	if file.Read().Outvotes(0xa1) {
		t.Error("the mark outlasts the verdict")
	}
}

func TestDeletedVerdictOutvotesNobody(t *testing.T) {
	for _, sample := range []string{"testdata/diverged-1", "testdata/verdict-1"} {
		history := t.TempDir()
		must(t, os.CopyFS(history, os.DirFS(sample)))
		file := VerdictFileOf(history, 0xc1, 0xa1)
		if must(t, file.Delete()); file.Read().Outvotes(0xa1) {
			t.Errorf("%s: the member is still outvoted", sample)
		}
	}
}
