package firstaid

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/screen"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// reader knows only the screens. It takes their steps in the printed order, and types each command as it is printed.
// If a command prints steps of its own, it takes those first.
type reader struct {
	*site
	deeds []deed // those that no step has asked for yet

	typed    map[string]bool // the commands with their hosts, since the last change
	commands int
	// offer is the last step of the last screen that had steps, if that step runs adopt.
	offer screen.Step
}

var hasList = regexp.MustCompile(`(?m)^1\. `)

// maxCommands ends a test whose screens lead in a circle.
const maxCommands = 40

// follow types a command, and takes the steps that it prints. It reports whether the cluster is whole again.
func (r *reader) follow(m *machine.Machine, command string) (isDone bool) {
	prompted := m.Name + "# " + command
	if r.typed[prompted] {
		return false
	}
	isDiagnosis := strings.Contains(command, "elastic-etcd doctor")
	if !isDiagnosis {
		clear(r.typed)
	}
	r.typed[prompted] = true

	var steps []screen.Step
	shown := r.types(m, command)
	if isDiagnosis || hasList.MatchString(shown) {
		steps = screen.StepsOn(shown)
	}
	if len(steps) > 0 {
		r.offer = nil
		if last := steps[len(steps)-1]; isOffer(last) {
			r.offer = last
		}
	}

	for _, s := range steps {
		if !isOffer(s) && r.take(s, m) {
			return true
		}
	}
	hasActed := !isDiagnosis && !strings.HasPrefix(command, "install ") && !exitStatus.MatchString(shown)
	return hasActed && len(r.deeds) == 0 && r.settles()
}

func isOffer(s screen.Step) bool { return strings.HasPrefix(commandOf(s), "elastic-etcd adopt") }

func commandOf(s screen.Step) string { return s[0].Command }

func (r *reader) types(m *machine.Machine, command string) (shown string) {
	if r.commands++; r.commands > maxCommands {
		r.Fatalf("the steps have led to more than %d commands", maxCommands)
	}

	run, _ := transcript.Narrow.Run(r.T, m, command)
	if screen.LacksProgram(run.Output) {
		r.Fatalf("a printed command does not work as printed:\n%s", run)
	}
	if strings.Contains(command, "elastic-etcd ") {
		isReport := !hasList.MatchString(run.Output) // as that of doctor on all risks, which may be long
		screen.CheckForm(r.T, run.Output, isReport)
	}
	return run.Output
}

func (r *reader) take(s screen.Step, here *machine.Machine) (isDone bool) {
	hasDeed := slices.ContainsFunc(s, func(c screen.Clause) bool { return len(r.deedsFor(c)) > 0 })
	if s.IsConditional() && !hasDeed {
		r.Logf("does not apply: %s", s[0].Text)
		return false
	}

	hosts := []*machine.Machine{here}
	for _, c := range s {
		mayBeCured := slices.ContainsFunc(r.deedsFor(c), func(d deed) bool { return d.mayCure })
		r.doDeeds(c)
		if mayBeCured && r.settles() {
			return true
		}

		hosts = c.Hosts(r.members, here, hosts)
		for _, m := range hosts {
			if isOff(m) && !r.comesBack(m, c.Text) {
				continue
			}
			r.prepare(m, c.Text)
			if c.Command != "" && r.follow(m, c.Command) {
				return true
			}
		}
	}
	return false
}

// comesBack boots a lost host, if the words say how it may return. As on a real host, etcd starts before anyone
// can type.
func (r *reader) comesBack(m *machine.Machine, text string) bool {
	if !strings.Contains(text, "that comes back, and before the next one does") {
		return false
	}
	r.Logf("%s comes back", m.Name)
	m.Boot()
	systemd.RetryScript(m, "[ $(systemctl show -P ExecMainPID etcd.service) != 0 ]")
	time.Sleep(loginTime)
	return true
}

// loginTime is long enough for an election, so a second cluster would show.
const loginTime = 5 * time.Second

func (r *reader) deedsFor(c screen.Clause) []deed {
	return filter.Keep(r.deeds, func(d deed) bool { return strings.Contains(c.Text, d.says) })
}

func (r *reader) doDeeds(c screen.Clause) {
	for _, d := range r.deedsFor(c) {
		r.Logf("by hand: %s", c.Text)
		r.deeds = filter.Drop(r.deeds, func(other deed) bool { return other.says == d.says })
		if d.do != nil {
			d.do(r.site)
			clear(r.typed)
		}
	}
}

var (
	asksForCopy     = regexp.MustCompile(`(?i)\bcopy elastic-etcd\b`)
	asksForPassword = regexp.MustCompile(`(?i)\b(?:put the password of .* into|copy elastic-etcd and) (/[\w/.-]*\w)`)
)

// prepare does what any step can ask for in words.
func (r *reader) prepare(m *machine.Machine, text string) {
	if asksForCopy.MatchString(text) {
		if _, err := m.Try("test", "-e", r.installed); err != nil {
			m.Copy(r.lab.Binary(), r.installed)
		}
	}
	if file := asksForPassword.FindStringSubmatch(text); file != nil {
		systemd.PutFile(m, file[1], cluster.Root.Password+"\n")
		m.Run("chmod", "600", file[1])
	}
}
