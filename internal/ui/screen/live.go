package screen

import (
	"fmt"
	"io"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// Live shows one page after the other in the same place, as watch(1) does. The last one stays on the screen.
type Live struct {
	frame frame
	env   environ.Vars
}

// OpenLive returns nil if w should get the same text as a pipe.
func OpenLive(w io.Writer, env environ.Vars) *Live {
	if _, isTerminal := Detect(w, env); !isTerminal {
		return nil
	}
	return &Live{frame: frame{out: w.(File)}, env: env}
}

// Show replaces the previous page.
func (l *Live) Show(d Drawer) error {
	terminal, _ := Detect(l.frame.out, l.env)
	return l.frame.overwrite(terminal.screenful(d))
}

// screenful returns as much of a page as fits, because the cursor could not return over a line that has wrapped or
// scrolled away.
func (t Terminal) screenful(d Drawer) []string {
	t.Width-- // erasing the rest of a full line would erase its last character
	lines := linesOf(t.Render(d))

	t.HasColor = false
	for i, plain := range linesOf(t.Render(d)) {
		if clipped := clip(plain, t.Width); clipped != plain {
			lines[i] = clipped
		}
	}

	if len(lines) < t.Height {
		return lines
	}

	kept := max(t.Height-2, 0) // the note and the cursor need a line each
	return append(lines[:kept], clip(fmt.Sprintf("... %d more lines", len(lines)-kept), t.Width))
}

func linesOf(text string) []string { return strings.Split(strings.TrimSuffix(text, "\n"), "\n") }
