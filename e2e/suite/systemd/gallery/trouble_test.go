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
	"github.com/sttts/elastic-etcd/e2e/harness/screen"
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
	if tr.isOnce { // its command changes what there is to find
		screen.WantOneDiagnosis(s.T, m, "elastic-etcd")
	}

	shown := tr.look(s, m)
	if !tr.isOnce {
		screen.WantOneDiagnosis(s.T, m, "elastic-etcd")
	}
	screen.CheckForm(s.T, shown.Output, tr.isLong)

	r := newReader(s, tr)
	r.follow(m, shown)
	s.wantWrite()
	r.repeatOnSoundHost()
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
func (tr trouble) look(s *site, m *machine.Machine) (shown page.Run) {
	file := transcript.Open(s.T, "testdata/"+tr.name+".txt")
	if tr.isOnce {
		shown = s.types(m, tr.command)
		if err := file.Compare(shown, tr.steady(transcript.IsContained)); err != nil {
			s.Error(err)
		}
	} else {
		shown = tr.repeat(s, m, func(got page.Run) error {
			if !strings.Contains(screen.OneLine(got.Output), tr.shows) {
				return fmt.Errorf("want %q in\n%s", tr.shows, got)
			}
			return file.Compare(got, tr.steady(transcript.IsSame))
		})
	}

	file.Add(shown)
	file.Close(s.T)
	return shown
}

// repeat types the command until its screen passes a check, because a member can lag for a moment on a busy machine.
// Only a screen that appears twice is recorded.
func (tr trouble) repeat(s *site, m *machine.Machine, check func(page.Run) error) (shown page.Run) {
	isRecording := *transcript.Update || *recordDir != ""
	m.WaitFor("the screen of "+tr.name, "etcd.service", func() error {
		previous := shown
		shown = s.types(m, tr.command)
		if isRecording && !tr.steady(transcript.IsSame)(previous.String(), shown.String()) {
			return errors.New("the screen is still changing")
		}
		return check(shown)
	})
	return shown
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
		return screen.OneLine(text)
	}
	return func(want, got string) bool { return matches(hide(want), hide(got)) }
}

// record writes the screen of a binary whose words the test does not know.
func (tr trouble) record(s *site) {
	s.isUnchecked = true
	m := tr.begin(s)

	var shown page.Run
	if tr.isOnce {
		shown = s.types(m, tr.command)
	} else {
		shown = tr.repeat(s, m, func(page.Run) error { return nil })
	}

	err := os.MkdirAll(*recordDir, 0o755)
	if err == nil {
		err = os.WriteFile(filepath.Join(*recordDir, tr.name+".txt"), []byte(shown.String()+"\n"), 0o644)
	}
	if err != nil {
		s.Error(err)
	}
}
