package joiner

import (
	"os"
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestRecoveredValue(t *testing.T) {
	mark := RecoveryMarker{Plan: "3f2a91c0", Member: 0xa, Barred: []ID{0xb, 0xc}, Time: time.Date(2026, 1, 2, 3, 4, 5, 6, time.FixedZone("", 3600))}
	const want = `{"plan":"3f2a91c0","member":"a","barred":["b","c"],"time":"2026-01-02T02:04:05Z"}`
	if got := mark.Value(); got != want {
		t.Errorf("the value is %s, want %s", got, want)
	}
	read := ParseRecoveryMarker([]byte(want))
	if read.Value() != want || !read.Bars(0xb) || !read.Bars(0xc) || read.Bars(0xa) || read.Bars(0xd) {
		t.Errorf("read %+v", read)
	}
}

// TestForgedRecovered reads markers that no recovery wrote. They block every member that the cluster does not list,
// and their content is not kept.
func TestForgedRecovered(t *testing.T) {
	for name, value := range map[string]string{
		"empty":     "",
		"null":      "null",
		"no JSON":   "recovered",
		"no ID":     `{"plan":"x","member":"a","barred":["zz"]}`,
		"long":      `{"plan":"x","member":"a","barred":["b"]}` + strings.Repeat(" ", maxRecovered),
		"long plan": `{"plan":"` + strings.Repeat("x", maxPlanID+1) + `","member":"a","barred":["b"]}`,
		"too many":  `{"plan":"x","member":"a","barred":["b"` + strings.Repeat(`,"c"`, maxBarred) + `]}`,
	} {
		if read := ParseRecoveryMarker([]byte(value)); !read.Bars(0xd) || len(read.Barred) > 0 || len(read.Plan) > maxPlanID {
			t.Errorf("%s: read %+v", name, read)
		}
	}
}

// TestSecondRecovery keeps the members barred that an earlier recovery left behind.
func TestSecondRecovery(t *testing.T) {
	second := RecoveryMarker{Plan: "2", Member: 0xd, Barred: []ID{0xa, 0xe}}.After(RecoveryMarker{Plan: "1", Member: 0xa, Barred: []ID{0xb, 0xc, 0xe, 0xd}})
	if want := []ID{0xa, 0xe, 0xb, 0xc}; !reflect.DeepEqual(second.Barred, want) {
		t.Errorf("it bars %v, want %v", second.Barred, want)
	}
	many := RecoveryMarker{Member: 1}
	for id := ID(2); len(many.Barred) < maxBarred; id++ {
		many.Barred = append(many.Barred, 1<<63+id)
	}
	after := RecoveryMarker{Plan: strings.Repeat("x", maxPlanID), Member: 1, Barred: []ID{0xa}, Time: time.Now()}.After(many)
	if read := ParseRecoveryMarker([]byte(after.Value())); !read.Bars(0xa) || len(read.Barred) != maxBarred {
		t.Errorf("of %d barred members %d were read", len(after.Barred), len(read.Barred))
	}
}

// The sample is a stored format, and is never rewritten.
func TestSuccessionSample(t *testing.T) {
	stored, err := os.ReadFile("testdata/succession.json")
	if err != nil {
		t.Fatal(err)
	}
	mark := ParseRecoveryMarker(stored)
	if !(SuccessionKeys{oldKey}).Succeeds(observed().Discovery, 0xc0ffee, []RecoveryMarker{mark}) {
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
		marks := []RecoveryMarker{{Plan: "restore"}, {Plan: "restore", Succession: c.record}}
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

func TestUnsignedSuccessor(t *testing.T) {
	const restored ID = 0xc0ffee
	marks := []RecoveryMarker{{Plan: "restore", Succession: Succession{Cluster: restored, Of: clusterID}}}
	for name, c := range map[string]struct {
		size     int
		keys     SuccessionKeys
		readFrom ID
		valid    bool
	}{
		"a token of size 1":       {1, nil, restored, true},
		"a larger token":          {3, nil, restored, false},
		"a host with a secret":    {1, SuccessionKeys{oldKey}, restored, false},
		"a trial of its snapshot": {1, nil, 0xbeef, false},
	} {
		d := Discovery{Kind: KindV2, Size: c.size, Entries: Placeholders(clusterID, c.size)}
		if got := c.keys.Succeeds(d, c.readFrom, marks); got != c.valid {
			t.Errorf("%s: Succeeds is %v", name, got)
		}
	}
}

func TestSparingUnrelated(t *testing.T) {
	const other = 0xc0ffee
	members, ours := []ID{initialMemberID(1), initialMemberID(2)}, "host n4 unrelated="+clusterID.String()+"\n"
	whole := RecoveryMarker{Barred: members, Former: []ID{clusterID, other}}
	copied := RecoveryMarker{Former: []ID{other}, IsCopy: true}
	withoutOther := RecoveryMarker{Barred: members, Former: []ID{clusterID}}
	for name, c := range map[string]struct {
		scene string
		want  RecoveryMarker
	}{
		"nothing is unrelated":         {"snapshot n1 n2 cluster=ours", whole},
		"the original is unrelated":    {ours + "snapshot n1 n2 cluster=ours", copied},
		"another cluster is unrelated": {"host n4 unrelated=c0ffee\nsnapshot n1 n2 cluster=ours", withoutOther},

		"no ID in the name, and the unrelated cluster is silent": {ours + "snapshot n1 n2", copied},
		"no ID in the name, and it has the snapshot's members":   {ours + "snapshot n1 n2\ncluster n1=healthy", copied},
		"no ID in the name, and it has other members": {
			"host n4 unrelated=c0ffee\nsnapshot n1 n2\ncluster n7=healthy id=c0ffee", withoutOther,
		},
		"no ID in the name, and an address is unrelated": {
			"host n4 unrelated=http://10.0.0.7:2380\nsnapshot n1 n2", whole,
		},
	} {
		if got := whole.SparingUnrelated(readScene(t, c.scene)); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestSinceLastCopy(t *testing.T) {
	a, b := RecoveryMarker{Plan: "a"}, RecoveryMarker{Plan: "b"}
	first, second := RecoveryMarker{Plan: "first", IsCopy: true}, RecoveryMarker{Plan: "second", IsCopy: true}
	for name, c := range map[string]struct{ marks, want []RecoveryMarker }{
		"no marker":             {},
		"no copy":               {[]RecoveryMarker{a, b}, []RecoveryMarker{a, b}},
		"a restore of the copy": {[]RecoveryMarker{a, first, b}, []RecoveryMarker{first, b}},
		"a copy of the copy":    {[]RecoveryMarker{a, first, b, second}, []RecoveryMarker{second}},
	} {
		if got := SinceLastCopy(c.marks); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
