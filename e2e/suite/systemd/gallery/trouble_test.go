package gallery

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
)

var recordDir = flag.String("record", "", "only write the screens to this directory, and take none of their steps")

// trouble is one entry of the gallery.
type trouble struct {
	name string // of its subtest and its file
	// cause gets a healthy cluster whose second host leads, and returns the host on which the operator types.
	cause   func(s *site) *machine.Machine
	command string

	isOnce bool           // the command changes something, so it is not repeated. It may print more than was recorded
	isLong bool           // the screen is a report that need not fit a terminal
	shows  string         // words that the screen has only once the trouble has been noticed
	varies *regexp.Regexp // what differs from run to run, besides times, sizes and IDs

	deeds []deed
	// isOver says what else must hold, once all of s.Hosts are healthy voters. It may be nil.
	isOver func(s *site) bool
}

// deed is what a person does for a sentence of a step, before its commands run. A step needs one if it has no command,
// and a step that begins with "If" or "Only if" is taken only if it has one. The test fails if no step asks for a deed.
type deed struct {
	says string // words of the sentence
	// do may be nil. It can set s.there, the hosts for the commands of this step.
	do func(s *site)
}

// show takes one cluster of three through some troubles. Each must leave it fit for the next.
func show(t *testing.T, troubles ...trouble) { showOn(t, (*site).setUp, troubles...) }

// showOn is like show, for hosts that prepare boots.
func showOn(t *testing.T, prepare func(s *site), troubles ...trouble) {
	if *recordDir != "" {
		slots.Parallel(t)
		for _, tr := range troubles { // no step is taken, so each needs a new cluster
			t.Run(tr.name, func(t *testing.T) { tr.record(newSite(t, prepare)) })
		}
		return
	}

	s := newSite(t, prepare)
	for _, tr := range troubles {
		passed := t.Run(tr.name, func(sub *testing.T) {
			s.T = sub
			defer func() { s.T = t }()
			tr.goThrough(s)
		})
		if !passed && !s.isServing {
			return
		}
	}
}

func (tr trouble) goThrough(s *site) {
	s.isServing = false
	m := tr.begin(s)
	screen := tr.look(s, m)
	tr.checkForm(s.T, screen.Output)

	newReader(s, tr).follow(m, screen)
	s.wantWrite()
	s.isServing = true
}

func (tr trouble) begin(s *site) *machine.Machine {
	if len(s.Hosts) > 0 {
		s.Settle()
		s.Maintain()
	}
	return tr.cause(s)
}

// look types the command, and compares its screen with the file.
func (tr trouble) look(s *site, m *machine.Machine) (screen page.Run) {
	file := transcript.Open(s.T, "testdata/"+tr.name+".txt")
	if tr.isOnce {
		screen = s.types(m, tr.command)
		if err := file.Compare(screen, tr.steady(transcript.IsContained)); err != nil {
			s.Error(err)
		}
	} else {
		screen = tr.repeat(s, m, func(got page.Run) error {
			if !strings.Contains(oneLine(got.Output), tr.shows) {
				return fmt.Errorf("want %q in\n%s", tr.shows, got)
			}
			return file.Compare(got, tr.steady(transcript.IsSame))
		})
	}

	file.Add(screen)
	file.Close(s.T)
	return screen
}

// repeat types the command until its screen passes a check, because a member can lag for a moment on a busy machine.
// Only a screen that appears twice is recorded.
func (tr trouble) repeat(s *site, m *machine.Machine, check func(page.Run) error) (screen page.Run) {
	isRecording := *transcript.Update || *recordDir != ""
	m.WaitFor("the screen of "+tr.name, "etcd.service", func() error {
		previous := screen
		screen = s.types(m, tr.command)
		if isRecording && !tr.steady(transcript.IsSame)(previous.String(), screen.String()) {
			return errors.New("the screen is still changing")
		}
		return check(screen)
	})
	return screen
}

// role matches a cell of the column ROLE. Any trouble can cause an election.
var role = regexp.MustCompile(`  (leader|voter)  +`)

// steady returns a comparison that ignores what varies.
func (tr trouble) steady(matches func(want, got string) bool) func(want, got string) bool {
	hide := func(text string) string {
		text = role.ReplaceAllString(text, "  ")
		if tr.varies != nil {
			text = tr.varies.ReplaceAllString(text, "")
		}
		return oneLine(text)
	}
	return func(want, got string) bool { return matches(hide(want), hide(got)) }
}

const terminalRows = 24

var (
	// question ends what a person has to read before answering.
	question = regexp.MustCompile(`\[y/N\] y\n?`)
	// internals matches JSON, and the chains of Go's errors.
	internals = regexp.MustCompile(`\{"|rpc error|dial tcp|x509:|context deadline|(GET|POST|Get|Post) "?http`)
	// exitStatus is added by the transcript, and is not on the screen.
	exitStatus = regexp.MustCompile(`\n?\[exit status -?\d+\]$`)
)

// checkForm checks what Run does not: that each part of a screen fits a terminal, and has no internals.
func (tr trouble) checkForm(t *testing.T, screen string) {
	if found := internals.FindString(oneLine(screen)); found != "" {
		t.Errorf("the screen has %q, want only words for an operator", found)
	}

	for _, part := range question.Split(exitStatus.ReplaceAllString(screen, ""), -1) {
		if rows := strings.Count(part, "\n") + 1; rows > terminalRows && !tr.isLong {
			t.Errorf("the screen has %d lines, want at most %d:\n%s", rows, terminalRows, part)
		}
	}
}

// record writes the screen of a binary whose words the test does not know.
func (tr trouble) record(s *site) {
	s.isUnchecked = true
	m := tr.begin(s)

	var screen page.Run
	if tr.isOnce {
		screen = s.types(m, tr.command)
	} else {
		screen = tr.repeat(s, m, func(page.Run) error { return nil })
	}

	err := os.MkdirAll(*recordDir, 0o755)
	if err == nil {
		err = os.WriteFile(filepath.Join(*recordDir, tr.name+".txt"), []byte(screen.String()+"\n"), 0o644)
	}
	if err != nil {
		s.Error(err)
	}
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
