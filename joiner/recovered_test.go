package joiner

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestRecoveredValue(t *testing.T) {
	mark := Recovered{Plan: "3f2a91c0", Member: 0xa, Barred: []ID{0xb, 0xc}, Time: time.Date(2026, 1, 2, 3, 4, 5, 6, time.FixedZone("", 3600))}
	const want = `{"plan":"3f2a91c0","member":"a","barred":["b","c"],"time":"2026-01-02T02:04:05Z"}`
	if got := mark.Value(); got != want {
		t.Errorf("the value is %s, want %s", got, want)
	}
	read := ParseRecovered([]byte(want))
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
		if read := ParseRecovered([]byte(value)); !read.Bars(0xd) || len(read.Barred) > 0 || len(read.Plan) > maxPlanID {
			t.Errorf("%s: read %+v", name, read)
		}
	}
}

// TestSecondRecovery keeps the members barred that an earlier recovery left behind.
func TestSecondRecovery(t *testing.T) {
	second := Recovered{Plan: "2", Member: 0xd, Barred: []ID{0xa, 0xe}}.After(Recovered{Plan: "1", Member: 0xa, Barred: []ID{0xb, 0xc, 0xe, 0xd}})
	if want := []ID{0xa, 0xe, 0xb, 0xc}; !reflect.DeepEqual(second.Barred, want) {
		t.Errorf("it bars %v, want %v", second.Barred, want)
	}
	many := Recovered{Member: 1}
	for id := ID(2); len(many.Barred) < maxBarred; id++ {
		many.Barred = append(many.Barred, 1<<63+id)
	}
	after := Recovered{Plan: strings.Repeat("x", maxPlanID), Member: 1, Barred: []ID{0xa}, Time: time.Now()}.After(many)
	if read := ParseRecovered([]byte(after.Value())); !read.Bars(0xa) || len(read.Barred) != maxBarred {
		t.Errorf("of %d barred members %d were read", len(after.Barred), len(read.Barred))
	}
}
