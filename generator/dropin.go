package generator

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// DropInName is the name of the drop-in with etcd's settings. It sorts after the drop-ins of distributions
// and administrators.
const DropInName = "99-elastic-etcd.conf"

// CommandName is the drop-in that replaces the unit's ExecStart=, if that would override the decision.
const CommandName = "zz-elastic-etcd-command.conf"

// RuntimeFile returns the path of a file with etcd's settings for a unit. systemd-escape(1) puts backslashes into the
// names of units, which EnvironmentFile= would read as a pattern.
func RuntimeFile(unit, suffix string) string {
	return "/run/elastic-etcd/" + strings.ReplaceAll(unit, `\`, "+") + suffix
}

// RuntimeDir is the directory for units that last until the next boot. The drop-in goes there because a
// decision must not outlive a reboot.
const RuntimeDir = "/run/systemd/system"

// unitName matches the names that systemd allows for services, including instances of a
// template (systemd.unit(5)).
var unitName = lazyregexp.New(`^[A-Za-z0-9:_.\\@-]+\.service$`)

// unitTypes are the suffixes of unit names.
var unitTypes = []string{".service", ".socket", ".device", ".mount", ".automount", ".swap", ".target", ".path", ".timer", ".slice", ".scope"}

// CompleteUnit appends ".service" to a name without a type, as systemctl does. It leaves an invalid name as it is,
// so that CheckUnit quotes what the operator wrote.
func CompleteUnit(name string) string {
	if slices.Contains(unitTypes, filepath.Ext(name)) || !unitName().MatchString(name+".service") {
		return name
	}
	return name + ".service"
}

// CheckUnit returns an error if a name is not that of a service that can be started.
func CheckUnit(unit string) error {
	if isTemplate(unit) {
		return fmt.Errorf("unit %q is a template: name an instance such as %s", unit, strings.Replace(unit, "@.", "@1.", 1))
	}

	isValid := unitName().MatchString(unit) && len(unit) <= 255 && !strings.HasPrefix(unit, ".")
	if !isValid {
		return fmt.Errorf("unit %q is not the name of a service such as etcd.service", unit)
	}
	return nil
}

// DropInPath returns the path of a unit's drop-in below a directory of units.
func DropInPath(dir, unit, name string) string {
	return filepath.Join(dir, unit+".d", name)
}

// Write writes a file atomically: a reader sees either the old or the new content, even after a crash. It
// does not touch a file that already has this content. It creates missing directories.
func Write(path string, content []byte, mode fs.FileMode) (changed bool, err error) {
	return atomicfile.Write(path, content, mode)
}

// RefusedName is the drop-in that keeps systemd from trying a refused start again. It
// sorts after the drop-ins of administrators.
const RefusedName = "zz-elastic-etcd-refused.conf"

const noRestart = `# Written by elastic-etcd, which refused the last start. The next start removes it.
[Service]
Restart=no
RestartForceExitStatus=
`

// KeepDown prevents systemd from restarting the unit after its ExecCondition= or ExecStartPre= has failed, and reports
// whether it has done so. It is meant for a refusal that needs an operator, and does nothing unless the unit is running
// such a command now.
//
// ExecCondition= could instead exit with a status that makes systemd skip the unit, which would also leave it stopped.
// But systemctl start would then return 0, and neither systemctl --failed nor OnFailure= would notice.
func KeepDown(ctx context.Context, unit string) (bool, error) {
	m, err := Connect(ctx)
	if err != nil {
		return false, err
	}
	defer m.Close()

	props, err := m.conn.GetUnitPropertiesContext(ctx, unit)
	if err != nil {
		return false, fmt.Errorf("ask systemd about %s: %w", unit, err)
	}

	if props["SubState"] != "condition" && props["SubState"] != "start-pre" {
		return false, nil
	}

	if _, err := Write(DropInPath(RuntimeDir, unit, RefusedName), []byte(noRestart), 0o644); err != nil {
		return false, err
	}

	err = m.Reload(ctx)
	return err == nil, err
}

// LetRestart undoes KeepDown.
func LetRestart(ctx context.Context, unit string) error {
	path := DropInPath(RuntimeDir, unit, RefusedName)
	err := os.Remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}

	if err != nil {
		return err
	}

	m, err := Connect(ctx)
	if err == nil {
		defer m.Close()
		err = m.Reload(ctx)
	}

	if err != nil {
		_, again := Write(path, []byte(noRestart), 0o644) // the drop-in is still loaded, so restore the file for the next start to retry
		return errors.Join(err, again)
	}

	return nil
}
