package cli

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestSignalEndsACommandWhoseOutputIsStalled(t *testing.T) {
	t.Parallel()
	for name, args := range map[string][]string{
		"a reader":              {"snapshot", "get", "/", t.TempDir() + "/none.db"},
		"the help":              {"restart", "--help"},
		"the error of a writer": {"restore", t.TempDir() + "/none.db"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, w := io.Pipe()
			defer r.Close()
			ctx, signal := context.WithCancel(t.Context())
			defer signal()

			exits := make(chan int, 1)
			a := newApp(input{args: append([]string{"elastic-etcd"}, args...)}, w, w)
			a.exit = func(code int) { exits <- code }
			go a.run(ctx)

			if _, err := r.Read(make([]byte, 1)); err != nil { // the command now waits to write the rest
				t.Fatal(err)
			}
			signal()
			if code := <-exits; code != joiner.ExitNotNow {
				t.Errorf("the exit status is %d", code)
			}
		})
	}
}

func TestEnvironmentHasALimit(t *testing.T) {
	var stderr strings.Builder
	env := slices.Repeat([]string{"ELASTIC_ETCD_UNKNOWN=1"}, maxArguments+1)
	code := Run(t.Context(), []string{"elastic-etcd", "version"}, env, io.Discard, &stderr)
	if code != exit.CodeUsage || !strings.Contains(stderr.String(), "the limit is 4096") {
		t.Errorf("got exit status %d and %q", code, &stderr)
	}
}

func TestReadersAreCommands(t *testing.T) {
	for _, name := range readers {
		c := blankApp().root()
		for word := range strings.FieldsSeq(name) {
			if c = c.Command(word); c == nil {
				t.Fatalf("%s is no command", name)
			}
		}
	}
}
