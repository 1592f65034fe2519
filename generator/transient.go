package generator

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"
)

// Beside describes a command that runs in a transient unit alongside another unit. The command may take
// minutes, and its failure does not affect the other unit.
type Beside struct {
	Unit        string // the other unit; the command stops when it stops
	Name        string // of the transient unit
	Description string
	Command     []string // absolute path first
	Environment []string // NAME=value
}

// ErrDown means that a unit does not run.
var ErrDown = errors.New("does not run")

// StartBeside starts the command and does not wait for it. If it runs already, nothing
// happens. If b.Unit is down, it returns ErrDown: BindsTo= would start the unit.
func (m *Manager) StartBeside(ctx context.Context, b Beside) error {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()
	u, err := m.Unit(ctx, b.Unit)
	if err != nil {
		return err
	}

	if !u.Up {
		return fmt.Errorf("%s %w", b.Unit, ErrDown)
	}

	mode := modeReplace
	if u.HasDropIn(HookName) { // BindsTo= would pull in the oneshot of a hook again
		mode = "ignore-requirements"
	}

	_ = m.conn.ResetFailedUnitContext(ctx, b.Name) // a failed unit would block its name
	_, err = m.conn.StartTransientUnitContext(ctx, b.Name, mode, b.properties(u), nil)
	bus, ok := errors.AsType[godbus.Error](err)
	if ok && bus.Name == "org.freedesktop.systemd1.UnitExists" {
		return nil
	}

	if err != nil {
		return fmt.Errorf("start %s: %w", b.Name, err)
	}

	return nil
}

func (b Beside) properties(u Unit) []dbus.Property {
	return []dbus.Property{
		dbus.PropDescription(b.Description),
		dbus.PropType("simple"),
		dbus.PropExecStart(escapeDollars(b.Command), false), // true would ignore failures, like "-", whatever the parameter is called
		dbus.PropBindsTo(b.Unit),
		dbus.PropAfter(b.Unit),
		property("Environment", b.Environment),
		property("EnvironmentFiles", optionalFiles(u.EnvironmentFiles)),
		property("NotifyAccess", "main"),
		property("RestartUSec", uint64(RetryPause.Microseconds())),
		property("Restart", "on-abnormal"), // systemd 239 refuses a list of exit statuses here, so the command retries by itself
	}
}

func property(name string, value any) dbus.Property {
	return dbus.Property{Name: name, Value: godbus.MakeVariant(value)}
}

// optionalFile is an EnvironmentFile= that may be missing.
type optionalFile struct {
	Path   string
	Ignore bool
}

func optionalFiles(files []string) []optionalFile {
	list := make([]optionalFile, 0, len(files))
	for _, f := range files {
		list = append(list, optionalFile{f, true})
	}
	return list
}

// BesideName returns the name of a helper unit that belongs to another unit: PREFIX-UNIT.service.
func BesideName(prefix, unit string) string {
	return prefix + "-" + strings.ReplaceAll(strings.TrimSuffix(unit, ".service"), "@", "-") + ".service"
}

// escapeDollars escapes the words of a command, so that systemd does not expand variables in them.
func escapeDollars(words []string) []string {
	escaped := make([]string, len(words))
	for i, word := range words {
		escaped[i] = strings.ReplaceAll(word, "$", "$$")
	}
	return escaped
}
