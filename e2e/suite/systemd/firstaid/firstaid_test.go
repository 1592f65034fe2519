package firstaid

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/screen"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
)

// TestFirstAid breaks an unadopted cluster in each way, and then does only what doctor and the following commands
// print.
func TestFirstAid(t *testing.T) {
	slots.Parallel(t)
	for _, in := range []installation{debian, pigsty, flags} {
		t.Run(in.layout, func(t *testing.T) {
			newSite(t, in).goThroughAll(ways...)
		})
	}
}

func (s *site) goThroughAll(all ...way) {
	for _, w := range all {
		if s.hasTLS || !w.needsTLS {
			s.run(w.name, func() { s.goThrough(w) })
		}
	}
}

// run lets the site belong to a subtest.
func (s *site) run(name string, test func()) {
	parent := s.T
	parent.Run(name, func(sub *testing.T) {
		s.T = sub
		defer func() { s.T = parent }()
		test()
	})
}

func (s *site) goThrough(w way) {
	if w.isSingle {
		s.reset(1)
	} else {
		s.reset(3)
	}

	first := w.cause(s)
	first.Copy(s.lab.Binary(), s.binary)
	stopWriters := s.startWriters()
	defer stopWriters()
	screen.WantOneDiagnosis(s.T, first, s.program, w.codes...)
	s.wantDiagnosisOnly(first, w.shows)

	r := &reader{site: s, deeds: slices.Clone(w.deeds), typed: map[string]bool{}}
	if isDone := r.follow(first, s.program+" doctor"); !isDone && s.isAdopted { // there, each trouble has its own list
		clear(r.typed)
		r.follow(first, s.program+" doctor")
	}
	for _, d := range r.deeds {
		s.Fatalf("no step says %q", d.says)
	}

	if i := slices.IndexFunc(s.members, isDown); i >= 0 {
		s.Fatalf("etcd is down on %s, after all printed steps", s.members[i].Name)
	}

	s.wantOneCluster()
	acknowledged := stopWriters()
	for _, m := range s.members {
		s.wantKeys(m, acknowledged)
		if state := systemd.EtcdProperty(m, "UnitFileState"); state != "enabled" {
			s.Errorf("etcd.service is %s on %s, want it to start at the next boot", state, m.Name)
		}
	}

	if r.offer == nil && !s.isAdopted {
		s.Fatal("the last screen with steps does not end with the offer to adopt")
	}
	if w.adopts {
		r.adopt()
	}
}

// adopt follows the offer, and repeats its command on each other host.
func (r *reader) adopt() {
	command := commandOf(r.offer)
	for _, m := range r.members {
		r.prepare(m, "copy elastic-etcd")
		if r.hasAuth {
			r.prepare(m, "put the password of root into "+passwordFileIn(command))
		}
		proposal, _ := transcript.Narrow.Capture(r.T, m, command)
		if strings.Contains(proposal.Output, "is already adopted") { // by repair or recover
			continue
		}
		if !strings.Contains(screen.OneLine(proposal.Output), "run this command again with --yes") {
			r.Fatalf("want the proposal to adopt %s:\n%s", m.Name, proposal)
		}
		if run, _ := transcript.Narrow.Capture(r.T, m, command+" --yes"); strings.Contains(run.Output, "[exit status") {
			r.Fatalf("adopt fails on %s:\n%s", m.Name, run)
		}
	}

	for _, m := range r.members {
		m.Run("systemctl", "restart", "etcd.service")
		r.must(cluster.TryWaitFor(time.Minute, "status without flags on "+m.Name, func(context.Context) error {
			_, err := m.Try(r.installed, "status")
			return err
		}))
	}
	r.wantOneCluster()
}

func passwordFileIn(command string) string {
	_, rest, _ := strings.Cut(command, "--password-file=")
	file, _, _ := strings.Cut(rest, " ")
	return file
}
