// Package screen lays out text: tables, wrapped paragraphs, hints, color and progress. A pipe gets the same page as a
// terminal, without color and wrapping, and with the details.
//
// A result describes itself on a Page, and a Console shows the progress below what has been printed. Both escape every
// text that they are given, so a member's name or a key cannot inject a control sequence. Console.Write and
// Console.Share are the exceptions: they pass bytes on as they are.
//
// An advice.Advice is a text that may contain commands. It is a list of steps, each of which has a text and the command
// that follows that text, if any. A verdict is the one line that sums up a result.
//
// # Add terminal output
//
// A pipe, TERM=dumb and -v get the plain log, and the page with its details. A person gets colors and wrapped lines.
//
//  1. Give the result a method Draw(*screen.Page). Build it from fields, begin with the verdict, and call members by
//     name. Pass commands to Page.Command or Page.Steps, which never wrap them. A refusal or a failure gets an
//     advice.Form, by exit.Error.WithForm: the verdict, its effect on the clients, the cause, and the steps with the
//     likeliest first. For a cluster of three, that fits 24 lines of 80 columns.
//  2. A terminal shows no fields of the log. Show a wait with Console.SetWait, which adds its limit. Mark other work as
//     logrole.Activity, and internals as logrole.Detail. For one row per host, call logging.ConsoleOf(log).SetHosts.
//  3. In internal/cli/console.go, list a command that prints data in printingData, and a service in alwaysLogging. Ask
//     with term.consent. Call tty.Borrow before anything else uses the terminal, such as a child process.
//  4. Test a page with "screen.Terminal{Width: 80}.Render", and progress with internal/testenv/emulator. If the guide
//     shows the command, run "make screenshot" as root. "go test ./docs" then names the samples to update.
package screen

import (
	"cmp"
	"io"
	"math"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// A serial console reports no size.
const (
	defaultWidth  = 80
	defaultHeight = 24
)

// Terminal describes where a Page is shown.
type Terminal struct {
	Width, Height int
	HasColor      bool
	// HasDetails adds IDs, and whatever else would crowd a screen.
	HasDetails bool
}

// Pipe describes a pipe, a file or a dumb terminal. It wraps nothing.
var Pipe = Terminal{Width: math.MaxInt32, Height: defaultHeight, HasDetails: true}

// File is an output stream with a file descriptor, such as an *os.File or a Console.
type File interface {
	io.Writer
	Fd() uintptr
}

// IsTerminal reports whether w is a terminal of any kind, including a dumb one.
func IsTerminal(w io.Writer) bool {
	_, isTerminal := windowOf(w)
	return isTerminal
}

// Detect returns the terminal to which w writes. If there is none, it returns Pipe and false.
func Detect(w io.Writer, env environ.Vars) (Terminal, bool) {
	window, isTerminal := windowOf(w)
	isDumb := env.Get("TERM") == "" || env.Get("TERM") == "dumb"
	if !isTerminal || isDumb {
		return Pipe, false
	}

	return Terminal{
		Width:    cmp.Or(int(window.Col), defaultWidth),
		Height:   cmp.Or(int(window.Row), defaultHeight),
		HasColor: env.Get("NO_COLOR") == "",
	}, true
}

func windowOf(w io.Writer) (*unix.Winsize, bool) {
	f, isFile := w.(File)
	if !isFile {
		return nil, false
	}

	window, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	return window, err == nil
}

// Style is the look of a text, as parameters of the control sequence SGR. It may only repeat what the words say.
type Style string

// The styles.
const (
	Plain   Style = ""
	Bold    Style = "1"
	Faint   Style = "2"
	Bad     Style = "1;31"
	Good    Style = "32"
	Caution Style = "33"
	typed   Style = "36" // a command
)

func (t Terminal) paint(style Style, text string) string {
	if !t.HasColor || style == Plain || text == "" {
		return text
	}
	return "\x1b[" + string(style) + "m" + text + "\x1b[0m"
}
