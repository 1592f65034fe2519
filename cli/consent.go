package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// consent returns a function that shows a text, and fails unless the operator agrees, or has passed --yes.
func (term *terminal) consent(yes bool) func(ctx context.Context, text, question string) error {
	return func(ctx context.Context, text, question string) error {
		fmt.Fprintf(term.stderr, "\n%s\n", text)
		switch {
		case yes:
			return nil
		case !term.isInteractive():
			return exit.Refused(fmt.Errorf("nothing was changed, because there is no terminal to ask %q: to answer yes, pass --yes", question))
		case !term.askYesNo(ctx, question+" [y/N] "):
			return exit.Refused(errors.New("nothing was changed"))
		}
		return nil
	}
}
