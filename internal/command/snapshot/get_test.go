package snapshot

import (
	"bufio"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

func TestOnlyATerminalGetsEscapes(t *testing.T) {
	keys := []*mvccpb.KeyValue{{Key: []byte("/größe"), Value: []byte("\x1b[2J")}, {Key: []byte("/\x9b"), Value: []byte(`"a"`)}}
	for onTerminal, lines := range map[bool][]string{
		true:  {"/größe", `"\x1b[2J"`, `"/\x9b"`, `"\"a\""`},
		false: {"/größe", "\x1b[2J", "/\x9b", `"a"`},
	} {
		var got strings.Builder
		w := bufio.NewWriter(&got)
		for _, kv := range keys {
			if err := (Get{IsForPerson: onTerminal}).writeText(w, kv); err != nil {
				t.Fatal(err)
			}
		}
		w.Flush()
		if want := strings.Join(lines, "\n") + "\n"; got.String() != want {
			t.Errorf("got %q, want %q", &got, want)
		}
	}
}

func TestGetReadsTheChosenRevision(t *testing.T) {
	h := newHistory(t, ownID)
	revision := h.Write("/a=old", "/ab=\xff")
	h.Write("/ab", "/a=new")
	source := snapfile.Source{Path: h.Save(h.dir, noon), Revision: revision}
	for want, g := range map[string]Get{"/a\nold\n/ab\n\xff\n": {}, "/a\n/ab\n": {KeysOnly: true}, "old": {OneValue: true}, "/a\nold\n": {Exact: true}} {
		g.Prefix = []byte("/a")
		g.Out = &h.stdout
		g.Logger = h.logger()
		err := g.Run(t.Context(), source)
		if err != nil || h.stdout.String() != want || !strings.Contains(h.stderr.String(), "revision 3, from ") {
			t.Errorf("got %q, %v, %s, want %q", &h.stdout, err, &h.stderr, want)
		}
	}
}

func TestGetFallsBackOnEtcd(t *testing.T) {
	h := newHistory(t, ownID)
	h.Save(h.dir, noon)
	revision := h.Write("/a=old")
	h.Write("/a")
	g := Get{Prefix: []byte("/a"), JSON: true, Out: &h.stdout, Logger: h.logger()}
	for cause, connect := range map[error]Connect{backup.ErrUnverified: h.connect, backup.ErrNotCovered: etcdIsDown} {
		if err := g.FallBack(t.Context(), cause, connect, h.catalog(), snapcatalog.Moment{Revision: revision}); !errors.Is(err, cause) {
			t.Errorf("got %v, want %v", err, cause)
		}
	}

	if err := g.FallBack(t.Context(), backup.ErrNotCovered, h.connect, h.catalog(), snapcatalog.Moment{Revision: 99}); err == nil || !strings.Contains(err.Error(), "has not reached revision 99") {
		t.Errorf("got %v", err)
	}

	err := g.FallBack(t.Context(), backup.ErrNotCovered, h.connect, h.catalog(), snapcatalog.Moment{Revision: revision})
	var got struct {
		State format.State
		Keys  []Key
	}
	err = errors.Join(err, json.Unmarshal([]byte(h.stdout.String()), &got))
	if err != nil || len(got.Keys) != 1 || *got.Keys[0].Value != "old" || !got.State.IsLater {
		t.Errorf("got %v: %s", err, &h.stdout)
	}
}
