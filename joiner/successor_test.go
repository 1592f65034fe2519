package joiner

import (
	"os"
	"strings"
	"testing"
)

// The sample is a stored format, and is never rewritten.
func TestSuccessionSample(t *testing.T) {
	stored, err := os.ReadFile("testdata/succession.json")
	if err != nil {
		t.Fatal(err)
	}
	mark := ParseRecovered(stored)
	if !(SuccessionKeys{oldKey}).Succeeds(observed().Discovery, 0xc0ffee, []Recovered{mark}) {
		t.Errorf("the sample is not valid: %+v", mark)
	}
	mark.Succession = SuccessionKeys{oldKey}.Sign(Succession{Cluster: 0xc0ffee, Of: clusterID})
	if got, want := mark.Value(), strings.TrimSpace(string(stored)); got != want {
		t.Errorf("written as %s, want %s", got, want)
	}
}

func TestSucceeds(t *testing.T) {
	const restored, trial ID = 0xc0ffee, 0xbeef
	record := Succession{Cluster: restored, Of: clusterID}
	signed := SuccessionKeys{oldKey}.Sign(record)
	edited := signed
	edited.Cluster = trial
	for name, c := range map[string]struct {
		keys            SuccessionKeys
		readFrom        ID
		record          Succession
		valid, unsigned bool
	}{
		"its own record":            {SuccessionKeys{oldKey}, restored, signed, true, false},
		"no record":                 {SuccessionKeys{oldKey}, restored, Succession{}, false, false},
		"no signature":              {SuccessionKeys{oldKey}, restored, record, false, false},
		"a trial of its snapshot":   {SuccessionKeys{oldKey, newKey}, trial, signed, false, false},
		"edited to name the trial":  {SuccessionKeys{oldKey, newKey}, trial, edited, false, false},
		"another token":             {SuccessionKeys{oldKey}, restored, SuccessionKeys{oldKey}.Sign(Succession{Cluster: restored, Of: 7}), false, false},
		"a rotation begins":         {SuccessionKeys{oldKey, newKey}, restored, signed, true, true},
		"signed by both":            {SuccessionKeys{oldKey, newKey}, restored, SuccessionKeys{oldKey, newKey}.Sign(record), true, false},
		"after the rotation":        {SuccessionKeys{newKey}, restored, SuccessionKeys{oldKey, newKey}.Sign(record), true, false},
		"signed by the dropped one": {SuccessionKeys{newKey}, restored, signed, false, false},
	} {
		marks := []Recovered{{Plan: "restore"}, {Plan: "restore", Succession: c.record}}
		if got := c.keys.Succeeds(observed().Discovery, c.readFrom, marks); got != c.valid {
			t.Errorf("%s: Succeeds is %v", name, got)
		}
		if got := c.keys.LacksSignature(c.record, c.readFrom); got != c.unsigned {
			t.Errorf("%s: LacksSignature is %v", name, got)
		}
	}
}

// A successor cluster registers before it starts, because other hosts can find it only through the discovery token.
func TestSuccessorRegistersBeforeItStarts(t *testing.T) {
	const data = "data of=n4 knows=(n4) cluster-id=c0ffee restored"
	for scene, registers := range map[string]bool{
		"host n4 group\n" + data + " succeeds=ours": true,
		"host n4 group\n" + data + " succeeds=7":    false,
		"host n4 group\n" + data:                    false,
		"host n4\n" + data + " succeeds=ours":       false,
	} {
		if plan := Decide(readScene(t, scene)); plan.Step != StepEmit || (plan.Entry != nil) != registers {
			t.Errorf("%s: %s with the registration %v", scene, plan.Step, plan.Entry)
		}
	}
}
