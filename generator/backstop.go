package generator

// systemd obeys apply only if it sees its exit status. A script, a oneshot unit or the prefix - may drop that status,
// or never reach apply at all, and no reading of their text can rule that out. So such a unit gets a backstop: a last
// ExecStartPre=, which keeps an etcd without data down unless apply has allowed this start. This file has its drop-in.
// Its rules are in internal/command/apply/backstop.go.

import (
	"maps"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// BackstopName is the drop-in with the backstop. The tilde sorts after every letter, so its command follows those of
// all other drop-ins.
const BackstopName = "~99-elastic-etcd-backstop.conf"

// backstopScript runs the backstop, which is "$0" "$1". $2 is the permit, a link to the WAL directory of the start that
// apply has allowed.
//
// Most starts have a WAL there, and are spared a second run of elastic-etcd. The drop-in also stays until the next
// boot, even if the binary is removed (126, 127) or replaced by a release that does not know the flag (2). That must
// not keep a member down.
const backstopScript = `for wal in "$2"/*.wal; do if test -e "$wal"; then rm -f "$2"; exit 0; fi; done; ` +
	`"$0" "$1"; status=$?; case $status in 2|126|127) exit 0;; esac; exit $status`

// BackstopDropIn returns the drop-in BackstopName as apply writes it. runner is the unit in which apply runs.
func (u Unit) BackstopDropIn(binary, permit string, runner Unit) ([]byte, error) {
	command := []string{"/bin/sh", "-c", backstopScript, binary, hookstate.BackstopFlag + u.Name, permit}
	if len(u.Strangers()) > 0 { // another user could set LD_PRELOAD or PATH for root's shell
		command = backstopCommand(binary, u.Name)
	}

	// Another unit that remains active does not decide again, so its permit has to end once etcd has started.
	mayRemainActive := runner.Name != u.Name && (!runner.Oneshot || runner.RemainsAfterExit)
	options, err := backstopOptions(command, mayRemainActive)
	if err != nil {
		return nil, err
	}
	const header = "# Written by elastic-etcd apply. Without data, etcd starts only if apply has allowed it.\n"
	return serializeWith(header, options)
}

func backstopCommand(binary, unit string) []string {
	return []string{binary, hookstate.BackstopFlag + unit}
}

func backstopOptions(command []string, runsAfterStart bool) ([]*unit.UnitOption, error) {
	line, err := commandLine(command)
	options := []*unit.UnitOption{unit.NewUnitOption("Service", "ExecStartPre", "+"+line)}
	if runsAfterStart {
		options = append(options, unit.NewUnitOption("Service", "ExecStartPost", "-+"+line))
	}
	return options, err
}

// writeBackstop gives a unit with these files the backstop, unless a line of its own runs apply directly. It needs no
// shell, because each reload writes it anew.
func (r generatorRun) writeBackstop(texts [][]byte) error {
	if hasHook(r.unit, texts) {
		return nil
	}

	options, err := backstopOptions(backstopCommand(r.host.Binary, r.unit), false)
	if err != nil {
		return err
	}
	return r.writeDropInOfEach(BackstopName, map[string][]*unit.UnitOption{r.unit: options})
}

// withoutBackstop returns the properties of a unit without the commands of the backstop, which is neither a hook nor a
// command of the operator.
func withoutBackstop(props map[string]any) map[string]any {
	isFlag := func(word string) bool { return strings.HasPrefix(word, hookstate.BackstopFlag) }
	isBackstop := func(c []any) bool { return len(c) > 1 && slices.ContainsFunc(command(c), isFlag) }

	rest := maps.Clone(props)
	for _, directive := range []string{"ExecStartPre", "ExecStartPreEx", "ExecStartPost"} {
		if commands := rows(props[directive]); commands != nil {
			rest[directive] = filter.Drop(commands, isBackstop)
		}
	}
	return rest
}
