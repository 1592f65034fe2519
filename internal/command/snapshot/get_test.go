package snapshot

import (
	"bufio"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

func TestOnlyATerminalGetsEscapes(t *testing.T) {
	keys := []*mvccpb.KeyValue{{Key: []byte("/größe"), Value: []byte("\x1b[2J")}, {Key: []byte("/\x9b"), Value: []byte(`"a"`)}}
	for onTerminal, lines := range map[bool][]string{
		true:  {"/größe", `"\x1b[2J"`, `"/\x9b"`, `"\"a\""`},
		false: {"/größe", "\x1b[2J", "/\x9b", `"a"`},
	} {
		var got strings.Builder
		w := bufio.NewWriter(&got)
		Get{OnTerminal: onTerminal}.writeText(w, keys)
		w.Flush()
		if want := strings.Join(lines, "\n") + "\n"; got.String() != want {
			t.Errorf("got %q, want %q", &got, want)
		}
	}
}
