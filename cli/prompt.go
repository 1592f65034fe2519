package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// isInteractive reports whether somebody can see a question, and answer it.
func (term *terminal) isInteractive() bool {
	isTerminal := func(f *os.File) bool {
		_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
		return err == nil
	}
	stderr, isFile := term.stderr.(*os.File)
	return isFile && isTerminal(stderr) && isTerminal(os.Stdin)
}

// askYesNo asks a yes-or-no question on the terminal. A signal, or any answer other than yes, means
// no.
func (term *terminal) askYesNo(ctx context.Context, question string) bool {
	fmt.Fprint(term.stderr, question)
	line, _ := exit.RunInterruptibly(ctx, func() (string, error) { return bufio.NewReader(os.Stdin).ReadString('\n') })
	answer := strings.ToLower(strings.TrimSpace(line))
	return answer == "y" || answer == "yes"
}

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
