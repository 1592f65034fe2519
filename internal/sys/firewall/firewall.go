// Package firewall checks whether firewalld or ufw blocks other hosts from connecting to etcd's ports, and returns the
// commands that open them. It parses the output of firewall-cmd and ufw, which, unlike firewalld's D-Bus interface, is
// the same in all versions. The packet filter may have rules that these tools do not show, so a finding is never more
// than a warning.
//
// The check does not read firewalld's policies, direct rules and ipsets, or ufw's before.rules and after.rules, and it
// ignores zone drifting on RHEL 8. The commands never remove a rule of the administrator.
package firewall

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/sys/program"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Traffic describes the connections that must reach this host.
type Traffic struct {
	Ports     []int        // TCP
	Address   netip.Addr   // of this host; zero if unknown
	Interface string       // the one with that address; "" if unknown
	Peers     []netip.Addr // the other hosts, as far as they are known
}

// sources returns the peers. If there are none, the zero address stands for a host that is unknown.
func (t Traffic) sources() []netip.Addr {
	if len(t.Peers) == 0 {
		return []netip.Addr{{}}
	}
	return t.Peers
}

// Finding is what is wrong with a firewall.
type Finding struct {
	Firewall string // firewalld or ufw
	// Closed are the ports that at least one peer cannot reach. Temporary are the ports that are open now, but that a
	// reload or a reboot will close.
	Closed, Temporary []int
	// Denials are the administrator's rules that explicitly block a port. Commands open the other ports in Closed and
	// Temporary.
	Commands [][]string
	Denials  []string
	// ReadErr is set if the firewall is active, but its rules are unknown. Commands then open all ports.
	ReadErr error
}

// Warning returns the problem and its remedy.
func (f Finding) Warning() advice.Advice { return advice.Of("%s. %s", f.Problem(), f.Remedy()) }

func (f Finding) String() string { return f.Warning().String() }

// Problem says what is wrong.
func (f Finding) Problem() string {
	var problems []string
	if f.ReadErr != nil {
		problems = append(problems, fmt.Sprintf("%s is active, and may prevent other hosts from connecting to etcd (%v)", f.Firewall, f.ReadErr))
	}
	if len(f.Closed) > 0 {
		problems = append(problems, fmt.Sprintf("%s has closed %s, so other hosts cannot connect to this host's etcd", f.Firewall, portList(f.Closed)))
	}
	if len(f.Temporary) > 0 {
		problems = append(problems, fmt.Sprintf("%s keeps %s open only until the next reload or reboot", f.Firewall, portList(f.Temporary)))
	}
	return strings.Join(problems, ", and ")
}

// Remedy says what to do.
func (f Finding) Remedy() advice.Advice { return f.remedy("To open the firewall, run: ") }

// HealthCheckWarning is like Warning, for the port at which an auto-scaling group checks the health of this host.
func (f Finding) HealthCheckWarning() advice.Advice {
	var problem string
	switch {
	case len(f.Closed) > 0:
		problem = "has closed " + portList(f.Closed)
	case len(f.Temporary) > 0:
		problem = "keeps " + portList(f.Temporary) + " open only until the next reload or reboot"
	default:
		problem = fmt.Sprintf("is active, and may have closed its port (%v)", f.ReadErr)
	}
	return advice.Of("the group destroys hosts that fail its health check, and %s %s. %s",
		f.Firewall, problem, f.remedy("Admit the health checker yourself: --open-firewall does not, because the port serves etcd's metrics unencrypted. To admit everyone, run: "))
}

func (f Finding) remedy(beforeCommands string) advice.Advice {
	var steps []advice.Advice
	for _, rule := range f.Denials {
		steps = append(steps, advice.Of("Remove or narrow the rule '%s'.", rule))
	}
	if len(f.Commands) > 0 {
		steps = append(steps, advice.Of("%s%s", beforeCommands, advice.Line(f.CommandLine())))
	}
	return advice.Join(" ", steps...)
}

// CommandLine returns the Commands for a shell.
func (f Finding) CommandLine() string {
	var lines []string
	for _, command := range f.Commands {
		lines = append(lines, format.Join(command, " ", format.ShellWord))
	}
	return strings.Join(lines, " && ")
}

func portList(ports []int) string {
	if len(ports) == 1 {
		return "TCP port " + format.Join(ports, "", strconv.Itoa)
	}
	return "TCP ports " + format.Join(ports[:len(ports)-1], ", ", strconv.Itoa) + " and " + strconv.Itoa(ports[len(ports)-1])
}

// Runner runs a command, and returns its standard output.
type Runner func(ctx context.Context, command ...string) (string, error)

// Inspect returns a finding for each active firewall that does not allow the traffic permanently. It changes nothing.
func (run Runner) Inspect(ctx context.Context, t Traffic) (all []Finding) {
	if len(t.Ports) == 0 {
		return nil
	}
	for _, f := range []Finding{inspectFirewalld(ctx, run, t), inspectUFW(ctx, run, t)} {
		if len(f.Commands) > 0 || len(f.Denials) > 0 {
			all = append(all, f)
		}
	}
	if ctx.Err() != nil { // an open port may then look closed
		return nil
	}
	return all
}

// Open runs the commands of a finding.
func (run Runner) Open(ctx context.Context, f Finding) error {
	for _, command := range f.Commands {
		if _, err := run(ctx, command...); err != nil {
			return err
		}
	}
	return nil
}

// commandTimeout allows for a host under load: both tools are Python programs.
const commandTimeout = 20 * time.Second

// Exec is the Runner of this host.
func Exec(ctx context.Context, command ...string) (string, error) {
	out, err := program.Output(ctx, commandTimeout, environ.Vars{"LC_ALL=C", "LANGUAGE=C"}, find(command[0]), command[1:]...)
	if err != nil {
		return "", fmt.Errorf("%s: %.200s", strings.Join(command, " "), cmp.Or(program.Stderr(err), err.Error()))
	}
	return out, nil
}

// find looks in /usr/sbin too, which the PATH of cron and su lacks.
func find(tool string) string {
	if path, err := exec.LookPath(tool); err == nil {
		return path
	}
	return "/usr/sbin/" + tool
}

// IsReadable reports whether this host has one of the two firewalls, and this process is allowed to query it. For a user
// other than root, firewall-cmd might prompt for a password.
func IsReadable() bool {
	return os.Geteuid() == 0 && slices.ContainsFunc([]string{firewallCmd, ufw}, func(tool string) bool {
		_, err := exec.LookPath(find(tool))
		return err == nil
	})
}

// inRange reports whether a text such as 2379, or 2379-2380 with the separator "-", contains a port.
func inRange(text, separator string, port int) bool {
	first, last, _ := strings.Cut(text, separator)
	low, badLow := strconv.Atoi(first)
	high, badHigh := strconv.Atoi(cmp.Or(last, first))
	return badLow == nil && badHigh == nil && low <= port && port <= high
}

// inNetwork reports whether an address is in a network such as 10.0.0.0/24 or 10.0.0.1. That is not
// known for the zero address, or for a text such as ipset:NAME.
func inNetwork(text string, addr netip.Addr) (in, known bool) {
	if one, err := netip.ParseAddr(text); err == nil {
		return one == addr, addr.IsValid()
	}
	network, err := netip.ParsePrefix(text)
	return network.Contains(addr), err == nil && addr.IsValid()
}

// appendNew appends an element unless the list has it.
func appendNew[T comparable](list []T, element T) []T {
	if slices.Contains(list, element) {
		return list
	}
	return append(list, element)
}
