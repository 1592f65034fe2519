package generator

import (
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// WiringName is the drop-in that makes a unit call elastic-etcd. It sorts before the
// drop-ins of administrators, who can override it.
const WiringName = "10-elastic-etcd.conf"

// RetryPause is the delay between two attempts to start.
const RetryPause = 5 * time.Second

// Wiring describes the drop-in WiringName, which makes etcd's unit run elastic-etcd before and after each
// start.
type Wiring struct {
	Binary  string   // absolute path of elastic-etcd
	Unit    string   // the unit of the drop-in
	Patient bool     // give etcd a longer start timeout than systemd's default
	Dirs    []string // absolute paths that must be mounted before the start
	Files   []string // EnvironmentFile= lines
	Flags   []string // additional flags for elastic-etcd apply
	Source  string   // origin of the configuration, for the comment in the file

	restartsAlways bool // the unit's own Restart= also covers a clean exit
}

// patientTimeout is the start timeout of a unit that has none of its own.
const (
	patientTimeout     = "10min"
	patientTimeoutUSec = uint64(10 * time.Minute / time.Microsecond)
)

// render returns the drop-in. If a value cannot be written to a unit file, it returns a drop-in that
// prevents etcd from starting, because without any drop-in etcd would start with its default settings.
func (w Wiring) render() ([]byte, error) {
	content, err := w.renderCommands()
	if err != nil {
		return renderRefusal(w.Binary, w.Source, oneLine(err))
	}
	return content, nil
}

// renderCommands returns the drop-in that makes a unit run elastic-etcd. The reasons for its settings are:
//
// elastic-etcd apply, which decides whether etcd starts, runs in ExecCondition=. If it refuses the start and KeepDown
// has no effect, it can still leave etcd stopped by exiting with a status from 1 to 254. In ExecStartPre=, systemd
// would retry every failure.
//
// RestartSec= replaces the unit's own value. It spaces the attempts of a waiting host, and gives leave the time to stop
// the unit of a removed member before systemd restarts it.
//
// The start limit is disabled. An attempt counts as a start even if it only finds that the host must wait, so a limit
// would stop the retries permanently.
//
// etcd waits until its disks are mounted. Otherwise the empty data directory would look like a lost disk, and the
// member would be replaced.
//
// The start timeout is extended. A joining etcd is only ready once it has applied the leader's snapshot.
// That may take longer than systemd's default of 90 s, and each new start would download the snapshot
// again.
//
// A learner can only be promoted once its etcd runs, so ExecStartPost= starts the promotion. That continues in a
// separate unit, because a failed ExecStartPost= would stop etcd.
func (w Wiring) renderCommands() ([]byte, error) {
	restart := "on-failure"
	if w.restartsAlways {
		restart = "always"
	}

	options := append(w.unitSection(),
		unit.NewUnitOption("Service", "NotifyAccess", "all"),
		unit.NewUnitOption("Service", "Restart", restart),
		unit.NewUnitOption("Service", "RestartSec", RetryPause.String()),
	)
	if w.Patient {
		options = append(options, unit.NewUnitOption("Service", "TimeoutStartSec", patientTimeout))
	}

	files, err := w.environmentFiles()
	if err != nil {
		return nil, err
	}
	options = append(options, files...)

	decide := []string{"+" + w.Binary, "apply", "--gate", "--promotes", "--unit=" + w.Unit}
	commands := []struct {
		name  string
		words []string
	}{
		{"ExecCondition", append(decide, w.Flags...)},
		{"ExecStartPost", promoteCommand(w.Binary, w.Unit, w.Flags)},
	}
	for _, command := range commands {
		line, err := commandLine(command.words)
		if err != nil {
			return nil, err
		}
		options = append(options, unit.NewUnitOption("Service", command.name, line))
	}

	return serialize(w.Source, options)
}

func (w Wiring) unitSection() []*unit.UnitOption {
	options := []*unit.UnitOption{
		unit.NewUnitOption("Unit", "Wants", "network-online.target"),
		unit.NewUnitOption("Unit", "After", "network-online.target"),
		unit.NewUnitOption("Unit", "Before", "elastic-etcd-hold.service"), // whatever the name of etcd's unit is
		unit.NewUnitOption("Unit", "StartLimitIntervalSec", "0"),
		unit.NewUnitOption("Unit", "OnFailure", DiskUnit(w.Unit)),
	}
	for _, dir := range w.Dirs {
		if !invalidInUnit(dir) {
			options = append(options, unit.NewUnitOption("Unit", "RequiresMountsFor", `"`+unitEscaper.Replace(dir)+`"`))
		}
	}
	return options
}

func (w Wiring) environmentFiles() (options []*unit.UnitOption, err error) {
	for _, file := range w.Files {
		if invalidInUnit(file) || strings.ContainsAny(file, `*?[\`) {
			return nil, fmt.Errorf("the name of the configuration file %q has a character with a special meaning in systemd: rename the file", file)
		}
		options = append(options, unit.NewUnitOption("Service", "EnvironmentFile", "-"+strings.ReplaceAll(file, "%", "%%")))
	}
	return options, nil
}

// promoteCommand returns the ExecStartPost= of a unit whose apply has these flags.
func promoteCommand(binary, unit string, flags []string) []string {
	return append([]string{"-+" + binary, "promote", "--no-block", "--unit=" + unit}, flagsForPromote(flags)...)
}

// onlyApply are the flags of apply that promote does not have.
var onlyApply = []string{
	"runtime-dir", "root", "no-reload", "env-file", "standby", "promotes", "retry", "metrics-dir", "gate", "await-mounts",
	"daily-snapshot", "snapshot-bucket", "snapshot-budget", "snapshot-every", "snapshot-recipient",
}

// flagsForPromote removes the flags that only the command apply accepts. Given one of them, promote would exit immediately,
// and this host would remain a learner.
func flagsForPromote(flags []string) []string {
	return filter.Drop(flags, func(flag string) bool {
		name, _, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
		return slices.Contains(onlyApply, name)
	})
}

// renderRefusal returns a drop-in that prevents etcd from starting, and logs the reason in the journal of
// its unit.
func renderRefusal(binary, source, why string) ([]byte, error) {
	line, err := commandLine([]string{"+" + binary, "refuse", format.Shorten(why, maxReason)})
	if err != nil {
		return nil, err
	}
	return serialize(source, []*unit.UnitOption{
		unit.NewUnitOption("Service", "NotifyAccess", "all"),
		unit.NewUnitOption("Service", "ExecCondition", line),
	})
}

// maxReason is the maximum length of the reason, in bytes. systemd ignores a drop-in with a line of more
// than a megabyte, and would then start etcd.
const maxReason = 4 << 10

func serialize(source string, options []*unit.UnitOption) ([]byte, error) {
	source = strings.ReplaceAll(printable(source), `\`, "?") // a final backslash would continue the comment
	return serializeWith("# Generated by elastic-etcd-generator from "+source+"\n", options)
}

func serializeWith(header string, options []*unit.UnitOption) ([]byte, error) {
	b, err := io.ReadAll(unit.Serialize(options))
	if err != nil {
		return nil, fmt.Errorf("serialize the drop-in: %w", err)
	}
	return append([]byte(header), b...), nil
}

// unitEscaper escapes a word in double quotes, where systemd expands specifiers.
var unitEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `%`, `%%`)

// execEscaper escapes a word of an Exec line in double quotes, where systemd expands
// specifiers and variables.
var execEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `%`, `%%`, `$`, `$$`)

// programEscaper escapes the first word of an Exec line, which has no quotes, and in which systemd expands no variables.
var programEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `%`, `%%`, " ", `\x20`)

func commandLine(words []string) (string, error) {
	quoted := make([]string, len(words))
	for i, word := range words {
		if invalidInUnit(word) {
			return "", fmt.Errorf("a unit file cannot contain %q", word)
		}
		quoted[i] = `"` + execEscaper.Replace(word) + `"`
	}

	// systemd 247 does not accept quotes around the prefix and path.
	quoted[0] = programEscaper.Replace(words[0])
	return strings.Join(quoted, " "), nil
}

// invalidInUnit reports whether a word has characters that a unit file cannot contain.
func invalidInUnit(word string) bool {
	return !isText(word) || strings.ContainsFunc(word, func(r rune) bool { return unicode.IsControl(r) || r == unicode.ReplacementChar })
}

func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) && r != unicode.ReplacementChar {
			return r
		}
		return '?'
	}, s)
}

// The drop-in WiringName must not weaken what etcd's unit promises without it. It needs a restart after
// every failure, which includes what every other value of Restart= does, except for the restart after a
// clean exit. Units that run etcd in a container rely on that one, because etcd exits with status 0 when
// the container engine is restarted.

// These patterns capture the value of a setting. systemd ignores a value of Restart= that it does not know.
var (
	restartValue      = lazyregexp.New(`(?m)^\s*Restart\s*=[ \t]*(no|always|on-(?:success|failure|abnormal|watchdog|abort))\s*$`)
	startTimeoutValue = lazyregexp.New(`(?m)^\s*Timeout(?:Start)?Sec\s*=[ \t]*([\w. ]*\w)\s*$`)
)

// lastValue returns the value that a setting has after systemd has read these texts, or "" if they do not set it.
func lastValue(setting *regexp.Regexp, texts [][]byte) (value string) {
	for _, text := range texts {
		for _, found := range setting.FindAllSubmatch(text, -1) {
			value = string(found[1])
		}
	}
	return value
}

// restartsAfterCleanExit reports whether a unit with these files is restarted after exit status 0 or SIGTERM.
func restartsAfterCleanExit(texts [][]byte) bool {
	return slices.Contains([]string{"always", "on-success"}, lastValue(restartValue(), texts))
}

// OwnSettingsName is the drop-in that Unit.OwnSettings returns. It sorts right after WiringName, so that the
// drop-ins of administrators still override both.
const OwnSettingsName = "10-elastic-etcd_own.conf"

// overridesUnit reports whether a drop-in is one of those with which elastic-etcd sets Restart=, the start timeout
// or the backstop.
func overridesUnit(path string) bool {
	names := []string{WiringName, OwnSettingsName, HookName, RefusedName, TimeoutName, BackstopName}
	return slices.Contains(names, filepath.Base(path))
}

// OwnSettings returns a drop-in that restores the unit's own Restart= and start timeout, or nil if WiringName
// leaves them alone. The generator normally takes care of that, but a WiringName that was copied to the host is the
// same for every unit.
func (u Unit) OwnSettings() ([]byte, error) {
	i := slices.IndexFunc(u.DropIns, func(path string) bool { return filepath.Base(path) == WiringName })
	if i < 0 {
		return nil, nil
	}

	own := readFiles(append([]string{u.File}, u.DropIns[:i]...))
	wiring := readFiles(u.DropIns[i : i+1])

	var options []*unit.UnitOption
	if restartsAfterCleanExit(own) && lastValue(restartValue(), wiring) == "on-failure" {
		options = append(options, unit.NewUnitOption("Service", "Restart", "always"))
	}

	timeout := lastValue(startTimeoutValue(), own)
	if timeout != "" && lastValue(startTimeoutValue(), wiring) == patientTimeout {
		options = append(options, unit.NewUnitOption("Service", "TimeoutStartSec", timeout))
	}

	if len(options) == 0 {
		return nil, nil
	}

	return serialize(u.File, options)
}
