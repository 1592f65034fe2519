package cli

import (
	"cmp"
	"fmt"
	"io"

	"github.com/sttts/elastic-etcd/internal/exit"
)

// show prints the result of a command that has changed nothing.
func (a *app) show(what string, text []byte) error {
	if _, err := a.stdout.Write(text); err != nil {
		return exit.Unexpected(fmt.Errorf("write %s: %w", what, err))
	}
	return nil
}

// helpWriter keeps the first error in printing a help page. The flag library drops it.
type helpWriter struct {
	to  io.Writer
	err *error
}

func (w helpWriter) Write(b []byte) (int, error) {
	n, err := w.to.Write(b)
	*w.err = cmp.Or(*w.err, err)
	return n, err
}
