package firstaid

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/screen"
	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
)

// namesConfigFile does not match the generator's 10-elastic-etcd.conf, which the line that blocks a start names.
var namesConfigFile = regexp.MustCompile(`[^-]elastic-etcd\.conf`)

var exitStatus = regexp.MustCompile(`\[exit status \d+\]$`)

// wantDiagnosisOnly checks the commands that look for etcd by themselves. Scripts learn from their exit status and
// their JSON that a host has no configuration, so only their text may have the diagnosis. An etcd on localhost has
// always been found, so there the text must have the exit status of the report in JSON.
func (s *site) wantDiagnosisOnly(m *machine.Machine, shows string) {
	before := traces(m)
	for command, status := range map[string]int{"status": 6, "doctor": 6, "plan": 2} {
		line, exit := s.program+" "+command, fmt.Sprintf("[exit status %d]", status)
		json, _ := transcript.Pipe.Capture(s.T, m, line+" -o json 2>/dev/null")
		if command != "plan" && s.isOnLocalhost && !isDown(m) {
			exit = exitStatus.FindString(json.Output)
		} else if strings.TrimSpace(json.Output) != exit {
			s.Errorf("want nothing on stdout, and %s:\n%s", exit, json)
		}

		got, _ := transcript.Narrow.Run(s.T, m, line)
		if exitStatus.FindString(got.Output) != exit {
			s.Errorf("want %q at the end of:\n%s", exit, got)
		}
		asksForLogin := s.hasAuth && asksForPassword.MatchString(screen.OneLine(got.Output))
		if command != "plan" && !asksForLogin && !strings.Contains(screen.OneLine(got.Output), shows) {
			s.Errorf("want %q in:\n%s", shows, got)
		}
		s.wantUnitInCommands(got.Output)
		if strings.Contains(screen.OneLine(got.Output), "run: elastic-etcd maintain --nospace") {
			s.Errorf("want --unit in the warning of the alarm too:\n%s", got)
		}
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
