package generator

// systemd obeys apply only if it sees its exit status. A script, a oneshot unit or the prefix - may drop that status,
// or never reach apply at all, and no reading of their text can rule that out. So such a unit gets a backstop: a last
// ExecStartPre=, which keeps an etcd without data down unless apply has allowed this start. This file has its drop-in.
// Its rules are in internal/command/apply/backstop.go.

import (
	"cmp"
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

// backstopScript runs the backstop, which is "$0" "$1". $2 is the permit, and $3 is the WAL directory.
//
// Most starts have a WAL behind the permit, and are spared a second run of elastic-etcd. Only the statuses 0, 75 and 78
// are answers of the backstop. Any other means that it has crashed, or that its binary is gone, and then the data alone
// decides.
const backstopScript = `has_wal() { for wal in "$1"/*.wal; do test -e "$wal" && return; done; false; }; ` +
	`if has_wal "$2"; then rm -f "$2"; exit 0; fi; ` +
	`"$0" "$1"; status=$?; case $status in 0|75|78) exit $status;; esac; has_wal "$3" || exit $status`

// PermitPath returns the path of the permit: a link to the WAL directory of the start that apply has allowed.
func PermitPath(unit string) string { return RuntimeFile(unit, ".permit") }

// backstop describes the drop-in BackstopName.
type backstop struct {
	binary, unit string
	walDir       string // where etcd has its data, if it has any
	// isConfined means that the unit's commands may be unable to run the binary: see Execution.MayLack.
	isConfined bool
	hasOwnHook bool // apply runs in the unit itself, and so elastic-etcd can run there
	usesShell  bool
}

func (b backstop) options() ([]*unit.UnitOption, error) {
	if b.isConfined && !b.hasOwnHook {
		return b.assertions(), nil
	}

	command := []string{b.binary, hookstate.BackstopFlag + b.unit}
	if b.usesShell && !b.isConfined {
		command = slices.Concat([]string{"/bin/sh", "-c", backstopScript}, command,
			[]string{PermitPath(b.unit), b.walDir})
	}
	line, err := commandLine(command)
	return []*unit.UnitOption{unit.NewUnitOption("Service", "ExecStartPre", "+"+line)}, err
}

// assertions are the backstop of a unit in which elastic-etcd may be unable to run. systemd checks them itself, outside
// of the unit's sandbox, and starts the unit if any of them holds.
func (b backstop) assertions() []*unit.UnitOption {
	permit := PermitPath(b.unit)
	return []*unit.UnitOption{
		unit.NewUnitOption("Unit", "AssertPathExistsGlob", "|"+b.walDir+"/*.wal"),
		unit.NewUnitOption("Unit", "AssertPathExistsGlob", "|"+permit+"/*.wal"),
		unit.NewUnitOption("Unit", "AssertPathExists", "|"+permit+"/"+hookstate.PermitMarker),
	}
}

// BackstopDropIn returns the drop-in BackstopName as apply writes it. runner is the unit in which apply runs.
func (u Unit) BackstopDropIn(binary, runner string) ([]byte, error) {
	options, err := backstop{
		binary:     binary,
		unit:       u.Name,
		walDir:     hookstate.WALLink(u.Name),
		isConfined: u.Execution.MayLack(binary),
		hasOwnHook: runner == u.Name,
		usesShell:  len(u.Strangers()) == 0, // another user could set LD_PRELOAD or PATH for root's shell
	}.options()
	if err != nil {
		return nil, err
	}
	const header = "# Written by elastic-etcd apply. Without data, etcd starts only if apply has allowed it.\n"
	return serializeWith(header, options)
}

// backstopOptions returns the backstop for a unit with these files, or nil if it needs none.
func (r generatorRun) backstopOptions(texts [][]byte) ([]*unit.UnitOption, error) {
	h := r.host
	if hasHook(r.unit, texts) || h.runsProxy(texts) || h.onlyPrintsDecision(r.unit, texts) {
		return nil, nil
	}

	runsProgram := func(command string) bool { return ownProgram().MatchString(h.withScripts(command, maxScriptDepth)) }
	return backstop{
		binary:     h.Binary,
		unit:       r.unit,
		walDir:     cmp.Or(h.walDirIn(r.unit, texts), hookstate.WALLink(r.unit)),
		isConfined: mayLackIn(texts, h.Binary),
		usesShell:  hasOnlyRootsVariables(r.unit, texts),
		hasOwnHook: slices.ContainsFunc(expandAll(preludeIn(texts), r.unit), runsProgram),
	}.options()
}

func (r generatorRun) writeBackstop(texts [][]byte) error {
	options, err := r.backstopOptions(texts)
	if err != nil || options == nil {
		return err
	}
	return r.writeDropInOfEach(BackstopName, map[string][]*unit.UnitOption{r.unit: options})
}

// anyInstance stands for each instance of a template.
const anyInstance = "ANY_INSTANCE"

// writeTemplateBackstop covers the instances that leave no trace in the file system, such as one that another unit
// wants. r.unit is the instance anyInstance.
func (r generatorRun) writeTemplateBackstop(template string, texts [][]byte) error {
	options, err := r.backstopOptions(texts)
	if err != nil || options == nil {
		return err
	}
	for _, o := range options {
		o.Value = strings.NewReplacer(r.unit, "%n", anyInstance, "%i").Replace(o.Value)
	}
	return r.writeDropInOfEach(BackstopName, map[string][]*unit.UnitOption{template: options})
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
