package gallery

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// reader knows only the screens. It takes their steps in the printed order, and types each command as it is printed.
type reader struct {
	*site
	trouble trouble

	unread []screenOn
	done   map[string]bool // the deeds by their words, and the commands with their hosts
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
	if len(stepsOn(first.Output)) == 0 {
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
		screen := r.unread[0]
		r.unread = r.unread[1:]
		for _, s := range stepsOn(screen.Output) {
			isTaken := r.take(s, screen.host)
			if isTaken && r.settles() {
				return
			}
		}
	}
}

// take reports whether the step has led to any action.
func (r *reader) take(s step, here *machine.Machine) (isTaken bool) {
	hasDeed := slices.ContainsFunc(s, func(c clause) bool { return len(r.deedsFor(c)) > 0 })
	if !hasDeed && (s.isConditional() || s[0].command == "") {
		r.Logf("does not apply: %s", s[0].text)
		return false
	}

	r.there = nil
	hosts := []*machine.Machine{here}
	for _, c := range s {
		for _, d := range r.deedsFor(c) {
			r.Logf("by hand: %s", c.text)
			r.done[d.says], isTaken = true, true
			if d.do != nil {
				d.do(r.site)
			}
		}

		hosts = r.hostsOf(c, here, hosts)
		for _, m := range hosts {
			isTaken = r.run(m, c.command) || isTaken
		}
	}
	return isTaken
}

func (r *reader) deedsFor(c clause) []deed {
	isDue := func(d deed) bool { return !r.done[d.says] && strings.Contains(c.text, d.says) }
	return filter.Keep(r.trouble.deeds, isDue)
}

var (
	onEachHost   = regexp.MustCompile(`(?i)\bon (each|every|all) (of the )?(host|member)`)
	onOtherHosts = regexp.MustCompile(`(?i)\bon (each of )?the other (host|member)s`)
	onThisHost   = regexp.MustCompile(`(?i)\bon this host\b|\bhere\b`)
	onNamedHosts = regexp.MustCompile(`(?i)\bon ([\d.]+\d(, | and | or )?)+`)
	address      = regexp.MustCompile(`\d+(\.\d+){3}`)
)

// hostsOf returns where the words say that a command runs. If they do not, it runs where the previous one has.
func (r *reader) hostsOf(c clause, here *machine.Machine, previous []*machine.Machine) []*machine.Machine {
	named := onNamedHosts.FindString(c.text)
	if named == "" && strings.Contains(c.text, " there") {
		named = c.text
	}
	addresses := address.FindAllString(named, -1)

	switch {
	case r.there != nil:
		return r.there
	case len(addresses) > 0:
		return filter.Keep(r.Hosts, func(m *machine.Machine) bool { return slices.Contains(addresses, m.Addr) })
	case onEachHost.MatchString(c.text):
		return r.Hosts
	case onOtherHosts.MatchString(c.text):
		return filter.Keep(r.Hosts, func(m *machine.Machine) bool { return m != here })
	case onThisHost.MatchString(c.text):
		return []*machine.Machine{here}
	}
	return previous
}

// run types a command, unless it has done so there before. A command can rightly fail, as status does.
func (r *reader) run(m *machine.Machine, command string) (hasRun bool) {
	prompted := m.Name + "# " + command
	if command == "" || isOff(m) || r.done[prompted] {
		return false
	}

	screen := r.types(m, command)
	if notFound.MatchString(screen.Output) {
		r.Errorf("a printed command does not work as printed:\n%s", screen)
	}

	r.done[prompted] = true
	if strings.HasPrefix(command, "elastic-etcd ") {
		r.unread = append(r.unread, screenOn{m, screen})
	}
	return true
}

// notFound matches the exit status of a shell that lacks a program.
var notFound = regexp.MustCompile(`\[exit status 127\]$`)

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
