package screen

import (
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// hostPattern matches the address or the name of a machine.
const hostPattern = `\b(\d+(\.\d+){3}|m\d+)\b`

var (
	onEachHost   = regexp.MustCompile(`(?i)\bon (each|every|all) (of the )?(host|member)`)
	onOtherHosts = regexp.MustCompile(`(?i)\b(on (each of )?the other (host|member)s|` +
		`(on each|to the) other host|such a host)`)
	onThisHost   = regexp.MustCompile(`(?i)\bon this host\b|\bhere\b`)
	onNamedHosts = regexp.MustCompile(`(?i)\bon (` + hostPattern + `(, | and | or )?)+`)
	host         = regexp.MustCompile(hostPattern)
)

// Hosts returns on which of all hosts the words say that the command runs. here has printed the screen. If the words do
// not say it, the command runs where the previous one has.
func (c Clause) Hosts(all []*machine.Machine, here *machine.Machine, previous []*machine.Machine) []*machine.Machine {
	named := onNamedHosts.FindString(c.Text)
	if named == "" && strings.Contains(c.Text, " there") {
		named = c.Text
	}
	names := host.FindAllString(named, -1)
	isNamed := func(m *machine.Machine) bool { return slices.Contains(names, m.Addr) || slices.Contains(names, m.Name) }

	switch {
	case len(names) > 0:
		return filter.Keep(all, isNamed)
	case onEachHost.MatchString(c.Text):
		return all
	case onOtherHosts.MatchString(c.Text):
		return filter.Keep(all, func(m *machine.Machine) bool { return m != here })
	case onThisHost.MatchString(c.Text):
		return []*machine.Machine{here}
	}
	return previous
}
