package screen

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// frameInterval is how often the progress is redrawn.
const frameInterval = 200 * time.Millisecond

// Console is standard error at a terminal. It keeps the progress below everything that is written to it. It is safe for
// concurrent use. The methods without a result do nothing on a nil Console.
type Console struct {
	out  File
	env  environ.Vars
	stop chan struct{}

	mu        sync.Mutex // protects the fields below, and orders the writes
	progress  progress
	drawn     int  // the number of lines that the progress occupies
	isMidLine bool // the cursor is behind a question, for example
	isClosed  bool
}

// Open returns the Console for w, or nil if w should get the same text as a pipe. The caller must call Close.
func Open(w io.Writer, env environ.Vars) *Console {
	if _, isTerminal := Detect(w, env); !isTerminal {
		return nil
	}

	c := &Console{out: w.(File), env: env, stop: make(chan struct{})}
	c.progress.since = time.Now()
	go c.animate()
	return c
}

// Terminal returns the terminal as it is now, because the operator may resize it.
func (c *Console) Terminal() Terminal {
	t, _ := Detect(c.out, c.env)
	return t
}

// Fd implements File.
func (c *Console) Fd() uintptr { return c.out.Fd() }

// Write prints text as it is. That ends the current activity.
func (c *Console) Write(text []byte) (int, error) { return c.writeTo(c.out, text) }

// FillSilence shows a sign of life whenever the command has printed nothing for a second. Standard output must be shared.
func (c *Console) FillSilence() { c.update(func() { c.progress.fillsSilence = true }) }

// Share returns a stream that writes to f, which is on the same terminal, without disturbing the progress.
func (c *Console) Share(f File) File { return shared{f, c} }

type shared struct {
	File
	console *Console
}

func (s shared) Write(text []byte) (int, error) { return s.console.writeTo(s.File, text) }

// Print prints what draw puts on a page.
func (c *Console) Print(draw DrawFunc) {
	if c != nil {
		fmt.Fprint(c, c.Terminal().Render(draw))
	}
}

// SetActivity says what the command is doing or waiting for, until the next activity or output.
func (c *Console) SetActivity(text string) { c.update(func() { c.progress.activity = text }) }

// SetHosts shows a row for each host, in place of the former rows.
func (c *Console) SetHosts(rows []HostRow) { c.update(func() { c.progress.hosts = rows }) }

// KeepHosts prints the current rows for good.
func (c *Console) KeepHosts() { c.update(c.keepHosts) }

// Answered resumes the progress after the operator has ended the line of a question.
func (c *Console) Answered() {
	c.update(func() {
		c.isMidLine = false
		c.progress.since = time.Now()
	})
}

// Close ends the progress. The rows of the hosts stay, because they say how far an interrupted command got.
func (c *Console) Close() {
	c.update(func() {
		c.keepHosts()
		c.isClosed = true
		close(c.stop)
	})
}

func (c *Console) update(change func()) {
	if c == nil {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.isClosed {
		change()
	}
}

func (c *Console) keepHosts() {
	c.replaceProgress(nil)
	fmt.Fprint(c.out, c.Terminal().Render(DrawFunc(c.progress.drawHosts)))
	c.progress.hosts = nil
}

func (c *Console) writeTo(f File, text []byte) (int, error) {
	if len(text) == 0 {
		return 0, nil
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	c.replaceProgress(nil)
	c.isMidLine = !bytes.HasSuffix(text, []byte("\n"))
	c.progress.activity = ""
	c.progress.since = time.Now()
	return f.Write(text)
}

func (c *Console) animate() {
	frames := time.NewTicker(frameInterval)
	defer frames.Stop()

	for {
		select {
		case <-c.stop:
			return
		case <-frames.C:
			c.update(c.drawFrame)
		}
	}
}

func (c *Console) drawFrame() {
	if isInBackground(c.out) {
		c.drawn = 0 // the shell has moved the cursor
		return
	}
	if !c.isMidLine {
		c.replaceProgress(c.progress.lines(c.Terminal(), time.Now()))
	}
}

// replaceProgress overwrites the last frame with one write, so that it does not flicker. It leaves the cursor below the
// frame, where an echoed ^C does no harm.
func (c *Console) replaceProgress(lines []string) {
	if c.drawn == 0 && len(lines) == 0 {
		return
	}

	fmt.Fprint(c.out, overwriting(c.drawn, lines))
	c.drawn = len(lines)
}

// overwriting returns the output that replaces a number of lines above the cursor.
func overwriting(drawn int, lines []string) string {
	var frame strings.Builder
	if drawn > 0 {
		fmt.Fprintf(&frame, cursorUp, drawn)
	}
	frame.WriteByte('\r')
	for _, line := range lines {
		frame.WriteString(line + eraseRestOfLine + "\n")
	}
	frame.WriteString(eraseBelow)
	return frame.String()
}

const (
	cursorUp        = "\x1b[%dA"
	eraseRestOfLine = "\x1b[K"
	eraseBelow      = "\x1b[J"
)
