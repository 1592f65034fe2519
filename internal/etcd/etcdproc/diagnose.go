package etcdproc

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// WithoutUnit returns an error that names each etcd on this host that has no unit of its own, and has the steps that
// lead to a member which elastic-etcd manages. It returns nil if there is no such etcd. The exit status is 75.
func WithoutUnit() *exit.Error {
	if form, found := diagnose("", Servers("")); found {
		return errorOf(form)
	}

	_, err := os.Stat("/proc/1")
	hidesProcesses := err != nil && os.Geteuid() != 0 // the mount option hidepid
	if hidesProcesses && etcdconn.IsListening(netip.MustParseAddrPort("127.0.0.1:2379")) {
		return errorOf(advice.Form{
			Verdict: "etcd seems to run on this host",
			Cause:   "A process listens on port 2379, but only root can see the processes of other users here.",
			Steps:   []advice.Advice{runAsRoot},
		})
	}
	return nil
}

// errorOf returns an error that a terminal shows as the form. Its message and its hint, which a pipe gets instead, have
// the same content.
func errorOf(form advice.Form) *exit.Error {
	message := strings.Join(append([]string{form.Verdict + ".", form.Cause}, form.Notes...), " ")
	hint := advice.Join("; ", form.Steps...)
	for i, step := range form.Steps {
		if !step.HasCommand() {
			form.Steps[i] = advice.Of("%s.", step)
		}
	}
	return exit.NotNow(errors.New(strings.TrimSuffix(message, "."))).WithHint(hint).WithForm(form)
}

const moveGuide = `see "Move an etcd to a new cluster" in the manual (move.md)`

var runAsRoot = advice.Text("run this command as root")

func diagnose(root string, servers []Server) (form advice.Form, found bool) {
	servers = slices.DeleteFunc(servers, Server.HasOwnUnit)
	if len(servers) == 0 {
		return form, false
	}

	s := servers[0]
	form = advice.Form{Verdict: "etcd runs without a systemd unit of its own", Cause: "It is " + Describe(servers) + "."}
	move := advice.Text("move its data to a new cluster: " + moveGuide)
	switch {
	case len(servers) > 1:
		form.Verdict = "etcd runs several times, without a systemd unit of its own"
		form.Cause = "These are " + Describe(servers) + ". elastic-etcd manages one member on each host."
		form.Steps = []advice.Advice{
			advice.Text("if you need only one of them, stop the others, and run this command again"),
			advice.Text("otherwise move their data to a new cluster: " + moveGuide),
		}
	case s.isPod:
		form.Steps = []advice.Advice{move}
	case s.isContainer:
		form.Steps = []advice.Advice{
			advice.Text("if a unit starts only this container, pass its name with --unit"),
			advice.Of("otherwise %s", move),
		}
	case !s.isReadable:
		form.Steps = []advice.Advice{runAsRoot}
	default:
		c, err := s.readCommand()
		if err != nil {
			form.Cause += fmt.Sprintf(" A unit could not start it again on its data, because %v.", err)
			form.Steps = []advice.Advice{advice.Of("keep it running, and %s", move)}
			break
		}
		form.Cause += " Its data is in " + format.Printable(c.dataDir) + "."
		form.Steps, form.Notes = s.stepsToUnit(c, freeUnitName(root))
	}
	return form, true
}

// Describe names servers for a message, such as "process 17 (/usr/bin/etcd) in cron.service".
func Describe(servers []Server) string {
	var names []string
	for _, s := range servers {
		name := "process " + strconv.Itoa(s.PID)
		if s.Program != "" && !s.InContainer() {
			name += " (" + format.Printable(s.Program) + ")"
		}

		switch {
		case s.isPod:
			name += " in a pod of Kubernetes"
		case s.isContainer:
			name += " in a container"
		case s.Unit != "":
			name += " in " + format.Printable(s.Unit)
		}
		names = append(names, name)
	}
	return format.List(names)
}

// stepsToUnit returns the steps that replace the process by a unit, and adopt it.
//
// Root pastes these steps into a shell, and their values come from another process. advice.Of quotes each argument
// between backquotes as one word of a shell, and advice.Args makes several such words. Outside of backquotes, a value
// needs format.Printable.
func (s Server) stepsToUnit(c command, unit string) (steps []advice.Advice, notes []string) {
	if reason := whyCopyBinary(c.program); reason != "" {
		c.program = fmt.Sprintf("/opt/etcd-%d/etcd", s.PID)
		steps = append(steps, advice.Of("keep a copy of the running binary, because %s: "+
			"`install -D -o %d /proc/%d/exe %s`",
			reason, s.ownerOfBinary(), s.PID, c.program))
	}

	if c.forcingFile != "" {
		steps = append(steps, advice.Of("remove %s from %s, because each start would remove all other members",
			forceNewCluster, format.Printable(c.forcingFile)))
	}

	steps = append(steps, advice.Of("write a unit with the same command, user and directory: `printf %s %s >%s`",
		`%s\n`, advice.Args(c.unitLines()...), filepath.Join(unitDir, unit)))

	if starter := s.starter(); starter != "" {
		steps = append(steps, advice.Of("remove etcd from what %s starts, so that only the new unit starts it",
			format.Printable(starter)))
	} else {
		steps = append(steps, advice.Text("if a script or a user's unit starts this etcd, remove etcd from it"))
	}

	// Once etcd has exited, another process may get its PID.
	steps = append(steps,
		advice.Of("stop the process. In a cluster, do this on one host at a time: "+
			"`! grep -qs etcd /proc/%d/cmdline || { kill %[1]d; tail --pid=%[1]d -f /dev/null; }`", s.PID),
		advice.Of("start the unit: `systemctl daemon-reload && systemctl enable --now %s`", unit),
		advice.Of("adopt the member, which does not restart it: `elastic-etcd adopt --unit=%s --yes`", unit))

	if len(c.omitted) > 0 {
		notes = append(notes, "The unit leaves out "+format.List(c.omitted)+".")
	}
	if unit != generator.DefaultUnit {
		notes = append(notes, "This host also has "+generator.DefaultUnit+", which must not start a second etcd.")
	}
	return steps, notes
}

// ownerOfBinary returns the user who may change the binary. A copy keeps that owner, because elastic-etcd trusts the
// programs that belong to root.
func (s Server) ownerOfBinary() uint32 {
	const nobody = 65534
	info, err := os.Stat(s.proc.Path("exe"))
	if err != nil {
		return nobody
	}
	return info.Sys().(*syscall.Stat_t).Uid
}
