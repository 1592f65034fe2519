package screen

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/tty"
)

// frameInterval is how often the progress is redrawn.
const frameInterval = 200 * time.Millisecond

// Console is standard error at a terminal. It keeps the progress below everything that is written to it. It is safe for
// concurrent use. The methods without a result do nothing on a nil Console.
type Console struct {
	out  File
	env  environ.Vars
	stop chan struct{}

	mu          sync.Mutex // protects the fields below, and orders the writes
	progress    progress
	frame       frame
	suspensions int  // no progress is drawn while there are any
	isMidLine   bool // the cursor is behind a question, for example
	isClosed    bool
}

// Open returns the Console for w, or nil if w should get the same text as a pipe. The caller must call Close.
func Open(w io.Writer, env environ.Vars) *Console {
	if _, isTerminal := Detect(w, env); !isTerminal {
		return nil
	}

	c := &Console{out: w.(File), env: env, stop: make(chan struct{}), frame: frame{out: w.(File)}}
	c.progress.since = time.Now()
	tty.Register(c)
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

// Unwrap returns the terminal's file, see tty.Unwrap.
func (c *Console) Unwrap() io.Writer { return c.out }

// Write prints text as it is. That ends the current activity.
func (c *Console) Write(text []byte) (int, error) { return c.writeTo(c.out, text) }

// FillPause shows a sign of life whenever the command has printed nothing for a second. Standard output must be shared.
func (c *Console) FillPause() { c.update(func() { c.progress.fillsPause = true }) }

// Suspend implements tty.Display.
func (c *Console) Suspend() (resume func()) {
	c.update(func() {
		c.frame.replace(nil)
		c.suspensions++
	})
	return func() { c.update(func() { c.suspensions-- }) }
}

// Share returns a stream that writes to f, so that the progress does not overwrite the text. If f is not the terminal, the
// first write ends the progress, because a reader such as tee may print the text at any time.
func (c *Console) Share(f File) File { return shared{f, c, IsTerminal(f)} }

type shared struct {
	File
	console    *Console
	isTerminal bool
}

func (s shared) Unwrap() io.Writer { return s.File }

func (s shared) Write(text []byte) (int, error) {
	if s.isTerminal {
		return s.console.writeTo(s.File, text)
	}

	s.console.Suspend()
	return s.File.Write(text)
}

// Print prints what draw puts on a page.
func (c *Console) Print(draw DrawFunc) {
	if c != nil {
		fmt.Fprint(c, c.Terminal().Render(draw))
	}
}

// SetActivity says what the command is doing or waiting for, until the next activity or output.
func (c *Console) SetActivity(text string) {
	c.update(func() { c.progress.activity, c.progress.isWait = text, false })
}

// SetWait is like SetActivity, for a wait that Ctrl-C can end without harm. A zero time means that it has no limit.
func (c *Console) SetWait(text string, until time.Time) {
	c.update(func() { c.progress.activity, c.progress.isWait, c.progress.until = text, true, until })
}

// SetHosts shows a row for each host, in place of the former rows.
func (c *Console) SetHosts(rows []HostRow) {
	c.update(func() { c.progress.hosts = slices.Clone(rows) })
}

// KeepHosts prints the current rows for good.
func (c *Console) KeepHosts() { c.update(c.keepHosts) }

// Ask prints a question, and returns the line that readLine gets from the terminal.
func (c *Console) Ask(question string, readLine func() string) string {
	t := c.Terminal()
	t.Width -= len(" yes")
	wrapped := t.Render(DrawFunc(func(p *Page) { p.Text(question) }))

	wasTypedAhead := unreadInput(c.out) > 0
	fmt.Fprint(c, strings.TrimSuffix(wrapped, "\n")+" ")
	line := readLine()
	if wasTypedAhead || !strings.HasSuffix(line, "\n") {
		fmt.Fprintln(c) // no echo of Enter has ended the line
	}

	c.update(func() {
		c.isMidLine = false
		c.progress.since = time.Now()
	})

	return line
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
	c.frame.replace(nil)
	fmt.Fprint(c.out, c.Terminal().Render(DrawFunc(c.progress.drawHosts)))
	c.progress.hosts = nil
}

func (c *Console) writeTo(f File, text []byte) (int, error) {
	if len(text) == 0 {
		return 0, nil
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	c.frame.replace(nil)
	c.isMidLine = !bytes.HasSuffix(text, []byte("\n"))
	c.progress.activity, c.progress.isWait = "", false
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
	if !c.isMidLine && c.suspensions == 0 {
		c.frame.replace(c.progress.lines(c.Terminal(), time.Now()))
	}
}
