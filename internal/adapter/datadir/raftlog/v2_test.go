package raftlog

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/internal/forge"
)

func TestV2InStore(t *testing.T) {
	for rest, want := range map[string]string{
		`"1":{"Children":{}}`: "{[] false}",
		`"1":{"Children":{"_hidden":{"Value":"x"},"dir":{"Children":{}},"key":{"Children":null}}}`:        "{[/dir /key] false}",
		`"1":{},"2":{"Children":{"enabled":{"Children":null},"users":{"Children":{}}}}`:                   "{[] false}",
		`"1":{},"2":{"Children":{"roles":{"Children":{"guest":{"Value":"{}"}}},"users":{"Children":{}}}}`: "{[] true}",
		`"1":{"Children":{"cut":{"Value":"off`:                                                            "{[/cut] false}",
	} {
		s, err := readStore(strings.NewReader(`{"Root":{"Children":{"0":{},` + rest + `}}}`))
		if got := fmt.Sprint(s.V2); err != nil || got != want {
			t.Errorf("%s: %s, %v, want %s", rest, got, err, want)
		}
	}
}

func v2Entry(request string) []byte {
	method, path, _ := strings.Cut(request, " ")
	return slices.Concat(forge.Number(1, 5), forge.Bytes(2, []byte(method)), forge.Bytes(3, []byte(path)))
}

// TestV2After starts from a snapshot at entry 1 that contains the key /old. The first request of each case is entry
// 1, so the snapshot already covers it.
func TestV2After(t *testing.T) {
	for requests, want := range map[string]string{
		"PUT /1/before": "{[/old] false} false",
		"SYNC,PUT /0/version,PUT /0/members/b/attributes": "{[/old] false} false",
		"SYNC,QGET /1/a":                                           "{[/old] false} true",
		"SYNC,PUT /1/a/b,DELETE /1/a/b":                            "{[/a /old] false} true",
		"SYNC,POST /1/a,DELETE /1/old":                             "{[/a] false} true",
		"SYNC,PUT /1/_hidden/a,PUT /2/users/u":                     "{[/old] true} true",
		"SYNC,PUT /1/a" + strings.Repeat(",SYNC", 3*maxV2Requests): "{[/a /old] false} true",
	} {
		w := forge.NewWAL(1, 2)
		for i, r := range strings.Split(requests, ",") {
			w.Entry(0, uint64(i+1), v2Entry(r))
		}
		l := readAll(t, Etcd35, segments(firsts, w.Bytes))
		if got := fmt.Sprint(l.V2After(Mark{Index: 1}, V2{Keys: []string{"/old"}})); got != want || len(l.v2) > maxV2Requests {
			t.Errorf("%.60s: %s, want %s", requests, got, want)
		}
		if got := l.HasV2FormatAfter(Mark{Index: 1}); got != strings.Contains(requests, ",") {
			t.Errorf("%.60s: a request follows the snapshot: %t", requests, got)
		}
	}
}

// TestV2Writes starts from a snapshot at entry 1, which covers the first request of each case.
func TestV2Writes(t *testing.T) {
	for requests, want := range map[string]bool{
		"PUT /1/before,QGET ,PUT /0/version,QGET /1/a":                     false,
		"QGET ,PUT /1/_hidden,QGET ":                                       true,
		"QGET ,PUT /1/a,DELETE /1/a":                                       true,
		"QGET ,PUT /1/_hidden" + strings.Repeat(",QGET ", 3*maxV2Requests): true,
	} {
		w := forge.NewWAL(1, 2)
		for i, r := range strings.Split(requests, ",") {
			w.Entry(0, uint64(i+1), v2Entry(r))
		}
		if got := readAll(t, Etcd35, segments(firsts, w.Bytes)).HasV2WritesAfter(Mark{Index: 1}); got != want {
			t.Errorf("%.60s: got %t", requests, got)
		}
	}
}

// TestV2Replaced: a v2 request is also found if it is wrapped in another request. It is ignored once a leader has
// overwritten its entry.
func TestV2Replaced(t *testing.T) {
	w := forge.NewWAL(1, 2).Entry(0, 1, forge.Bytes(2, v2Entry("PUT /1/a"))).Entry(0, 2, v2Entry("PUT /1/b")).Entries(2, 3)
	if now, _ := readAll(t, Etcd35, segments(firsts, w.Bytes)).V2After(Mark{}, V2{}); !slices.Equal(now.Keys, []string{"/a"}) {
		t.Errorf("got %v", now)
	}
}
