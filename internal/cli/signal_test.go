package cli

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestSignalEndsAReaderWhoseOutputIsStalled(t *testing.T) {
	t.Parallel()
	r, w := io.Pipe()
	defer r.Close()
	ctx, signal := context.WithCancel(t.Context())
	defer signal()

	exits := make(chan int, 1)
	a := newApp(input{args: []string{"elastic-etcd", "snapshot", "get", "/", t.TempDir() + "/none.db"}}, w, w)
	a.exit = func(code int) { exits <- code }
	go a.run(ctx)

	if _, err := r.Read(make([]byte, 1)); err != nil { // the command now waits to write the rest
		t.Fatal(err)
	}
	signal()
	if code := <-exits; code != joiner.ExitNotNow {
		t.Errorf("the exit status is %d", code)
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
