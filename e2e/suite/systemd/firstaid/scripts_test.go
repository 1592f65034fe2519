package firstaid

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/screen"
	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
)

// namesConfigFile does not match the generator's 10-elastic-etcd.conf, which the line that blocks a start names.
var namesConfigFile = regexp.MustCompile(`[^-]elastic-etcd\.conf`)

var exitStatus = regexp.MustCompile(`\[exit status \d+\]$`)

// wantDiagnosisOnly checks the commands that look for etcd by themselves. They have the exit status that they would
// have with a configuration, in each format.
func (s *site) wantDiagnosisOnly(m *machine.Machine, shows string) {
	before := traces(m)
	for _, command := range []string{"status", "doctor", "plan"} {
		line := s.program + " " + command
		var got page.Run
		m.WaitFor("the same exit status in each format", "etcd.service", func() error { // the trouble may still be developing
			json, _ := transcript.Pipe.Capture(s.T, m, line+" -o json")
			got, _ = transcript.Narrow.Run(s.T, m, line)
			if exit := exitStatus.FindString(json.Output); exitStatus.FindString(got.Output) != exit {
				return fmt.Errorf("want %q at the end of:\n%s", exit, got)
			}
			return nil
		})

		if slices.Contains([]string{"[exit status 2]", "[exit status 6]"}, exitStatus.FindString(got.Output)) {
			s.Errorf("want the usual exit status, and not that of a host without etcd:\n%s", got)
		}

		asksForLogin := s.hasAuth && asksForPassword.MatchString(screen.OneLine(got.Output))
		if command != "plan" && !asksForLogin && !strings.Contains(screen.OneLine(got.Output), shows) {
			s.Errorf("want %q in:\n%s", shows, got)
		}
		if s.isAdopted { // its configuration names the unit
			continue
		}
		s.wantUnitInCommands(got.Output)
		if strings.Contains(screen.OneLine(got.Output), "run: elastic-etcd maintain --nospace") {
			s.Errorf("want --unit in the warning of the alarm too:\n%s", got)
		}
	}

	if s.isAdopted { // it has a configuration, and timers that write
		return
	}
	if got, _ := transcript.Pipe.Capture(s.T, m, s.program+" status"); namesConfigFile.MatchString(got.Output) {
		s.Errorf("want no advice about a file that this host lacks:\n%s", got)
	}

	if after := traces(m); after != before {
		s.Errorf("status, doctor or plan has written a file. Before:\n%s\nafterwards:\n%s", before, after)
	}
}

func (s *site) wantUnitInCommands(shown string) {
	for _, c := range slices.Concat(screen.StepsOn(shown)...) {
		for command := range strings.SplitSeq(c.Command, " && ") {
			needsUnit := strings.HasPrefix(command, "elastic-etcd ") && !strings.HasSuffix(command, " --help")
			if needsUnit && !strings.Contains(command, " --unit=etcd.service") {
				s.Errorf("want %q with --unit, in:\n%s", command, shown)
			}
		}
	}
}

// traces lists the files that elastic-etcd could have written.
func traces(m *machine.Machine) string {
	return m.Shell(`find /etc /usr/local/bin /usr/lib/systemd /var/lib /var/backups /run/systemd/system \
		/run/systemd/generator* /run/elastic-etcd* -maxdepth 4 -name member -prune -o ! -type d -printf '%p %T@\n' \
		2>/dev/null | sort`)
}
