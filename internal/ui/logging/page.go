package logging

import (
	"fmt"
	"io"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

// PrintPage prints what is not part of the log, such as the next steps, to standard error.
func PrintPage(stderr io.Writer, draw screen.DrawFunc) {
	if console, isConsole := stderr.(*screen.Console); isConsole {
		console.Print(draw)
		return
	}
	fmt.Fprint(stderr, screen.Pipe.Render(draw))
}
