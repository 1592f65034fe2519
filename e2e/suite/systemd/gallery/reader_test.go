package gallery

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/screen"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// reader knows only the screens. It takes their steps in the printed order, and types each command as it is printed.
type reader struct {
	*site
	trouble trouble

	unread []screenOn
	done   map[string]bool // the deeds by their words, and the commands with their hosts
	typed  []string        // the commands, in their order
}

type screenOn struct {
	host *machine.Machine
	page.Run
}

func newReader(s *site, tr trouble) *reader {
	return &reader{site: s, trouble: tr, done: map[string]bool{}}
}

// follow takes the steps of a screen until the trouble is over. If they do not suffice, it goes on with the screens
// that their commands have printed.
func (r *reader) follow(m *machine.Machine, first page.Run) {
	if len(screen.StepsOn(first.Output)) == 0 {
		r.Fatalf("the screen has no steps:\n%s", first)
	}

	r.unread = []screenOn{{m, first}}
	r.readAll()

	r.Hosts[0].WaitFor("the end of the trouble, after all printed steps", "etcd.service", r.whatRemains)
	for _, d := range r.trouble.deeds {
		if !r.done[d.says] {
			r.Errorf("no step that was needed says %q", d.says)
		}
	}
}

func (r *reader) readAll() {
	for len(r.unread) > 0 {
		next := r.unread[0]
		r.unread = r.unread[1:]
		for _, s := range screen.StepsOn(next.Output) {
			isTaken := r.take(s, next.host)
			if isTaken && r.settles() {
				return
			}
		}
	}
}

// take reports whether the step has led to any action.
func (r *reader) take(s screen.Step, here *machine.Machine) (isTaken bool) {
	hasDeed := slices.ContainsFunc(s, func(c screen.Clause) bool { return len(r.deedsFor(c)) > 0 })
	if !hasDeed && (s.IsConditional() || s[0].Command == "") {
		r.Logf("does not apply: %s", s[0].Text)
		return false
	}

	r.there = nil
	hosts := []*machine.Machine{here}
	for _, c := range s {
		for _, d := range r.deedsFor(c) {
			r.Logf("by hand: %s", c.Text)
			r.done[d.says], isTaken = true, true
			if d.do != nil {
				d.do(r.site)
			}
		}

		hosts = c.Hosts(r.Hosts, here, hosts)
		if r.there != nil {
			hosts = r.there
		}
		for _, m := range hosts {
			isTaken = r.run(m, c.Command) || isTaken
		}
	}
	return isTaken
}

func (r *reader) deedsFor(c screen.Clause) []deed {
	isDue := func(d deed) bool { return !r.done[d.says] && strings.Contains(c.Text, d.says) }
	return filter.Keep(r.trouble.deeds, isDue)
}

// run types a command, unless it has done so there before. A command can rightly fail, as status does.
func (r *reader) run(m *machine.Machine, command string) (hasRun bool) {
	prompted := m.Name + "# " + command
	if command == "" || isOff(m) || r.done[prompted] {
		return false
	}

	shown := r.types(m, command)
	if screen.LacksProgram(shown.Output) {
		r.Errorf("a printed command does not work as printed:\n%s", shown)
	}

	r.done[prompted] = true
	if !slices.Contains(r.typed, command) {
		r.typed = append(r.typed, command)
	}
	if strings.HasPrefix(command, "elastic-etcd ") {
		r.unread = append(r.unread, screenOn{m, shown})
	}
	return true
}

// repeatOnSoundHost pastes each command into the wrong terminal, once the trouble is over. It may fail there, but it must not
// stop that host's etcd unless it is a restart, and a client that writes must notice nothing.
func (r *reader) repeatOnSoundHost() {
	for _, command := range r.typed {
		isUntouched := func(m *machine.Machine) bool { return !r.done[m.Name+"# "+command] }
		m := r.Hosts[max(slices.IndexFunc(r.Hosts, isUntouched), 0)]
		m.Shell(systemd.AsAdmin + `rm -f /root/refused; touch /root/writing
			put() { etcdctl put /app/city Berlin; } # a client repeats a write, which each restart of a member may drop
			while test -e /root/writing; do put || put || put || put || touch /root/refused; sleep 1; done >/dev/null 2>/root/errors &`)

		before := systemd.EtcdProperty(m, "InvocationID")
		shown, _ := transcript.Narrow.Capture(r.T, m, command)
		errorsOfClient, refused := m.Try("sh", "-c", "rm /root/writing; cat /root/errors; test ! -e /root/refused")
		wasStopped := systemd.EtcdProperty(m, "InvocationID") != before && !strings.HasPrefix(command, "elastic-etcd restart")
		if wasStopped || refused != nil {
			r.Errorf("on the sound host %s, a client has noticed (etcd was stopped: %t):\n%s\n%s", m.Name, wasStopped, shown, errorsOfClient)
		}
	}

	r.Hosts[0].WaitFor("the cluster after the lines on a sound host", "etcd.service", r.whatRemains)
}

// settleTime is how long a person would wait for a step to take effect.
const settleTime = 20 * time.Second

// settles waits only while each host's etcd runs or is starting.
func (r *reader) settles() bool {
	isDown := func(m *machine.Machine) bool {
		return isOff(m) || slices.Contains([]string{"inactive", "failed"}, systemd.EtcdProperty(m, "ActiveState"))
	}

	for end := time.Now().Add(settleTime); r.whatRemains() != nil; time.Sleep(time.Second) {
		if time.Now().After(end) || slices.ContainsFunc(r.Hosts, isDown) {
			return false
		}
	}
	return true
}

func (r *reader) whatRemains() error {
	switch {
	case slices.ContainsFunc(r.Hosts, isOff):
		return errors.New("a host is off")
	case !systemd.IsUntroubled(r.Hosts[0], len(r.Hosts)):
		out, _ := r.Hosts[0].Try("elastic-etcd", "status")
		return errors.New(out)
	case r.trouble.isOver != nil && !r.trouble.isOver(r.site):
		return errors.New("the cluster is healthy, but the trouble is not over")
	}
	return nil
}
