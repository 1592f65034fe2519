package cli

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// isInteractive reports whether somebody can see a question, and answer it.
func (term *terminal) isInteractive() bool {
	return screen.IsTerminal(term.stderr) && screen.IsTerminal(os.Stdin)
}

// askYesNo asks a yes-or-no question on the terminal. A signal, or any answer other than yes, means
// no.
func (term *terminal) askYesNo(ctx context.Context, question string) bool {
	readLine := func() string {
		line, _ := exit.RunInterruptibly(ctx, func() (string, error) { return bufio.NewReader(os.Stdin).ReadString('\n') })
		return line
	}

	if term.console != nil {
		return isYes(term.console.Ask(question, readLine))
	}
	fmt.Fprint(term.stderr, question)
	return isYes(readLine())
}

// askAbout is like askYesNo, but first shows what the question is about.
func (term *terminal) askAbout(ctx context.Context, preview output.Result, question string) bool {
	term.showPreview(preview)
	return term.askYesNo(ctx, question)
}

func isYes(line string) bool {
	answer := strings.ToLower(strings.TrimSpace(line))
	return answer == "y" || answer == "yes"
}

// consent returns a function that shows a preview, and fails unless the operator agrees, or has passed --yes.
func (term *terminal) consent(yes bool) func(ctx context.Context, preview output.Result, question string) error {
	return func(ctx context.Context, preview output.Result, question string) error {
		term.showPreview(preview)

		switch {
		case yes:
			return nil
		case !term.isInteractive():
			return exit.Refused(fmt.Errorf("nothing was changed, because there is no terminal to ask %q: to answer yes, pass --yes", question))
		case !term.askYesNo(ctx, question+" [y/N] "):
			return exit.Declined()
		}
		return nil
	}
}

func (term *terminal) showPreview(preview output.Result) {
	if term.console != nil {
		term.console.Print(preview.Draw)
		return
	}
	fmt.Fprintf(term.stderr, "\n%s\n", output.TextOf(preview))
}
