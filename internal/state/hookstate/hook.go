package hookstate

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// Hook says how etcd's own unit has run elastic-etcd apply at its last start. It is a stored format.
type Hook struct {
	// Command is the unit's ExecStartPre= or ExecCondition=, with its variables unexpanded. It may be a script.
	Command []string `json:"command"`
	// Variables are the flags that apply has received from that command, as NAME=value, in order of precedence.
	Variables []string `json:"variables"`
	// Oneshot is the unit that has Command, if that is not etcd's own.
	Oneshot string `json:"oneshot,omitempty"`
	// IsShown means that a call of apply was visible in the text of the unit or of its scripts. If the call is no
	// longer visible later, the operator has removed the hook.
	IsShown bool `json:"shown,omitempty"`
}

// Wrapper returns the oneshot unit or the program that has run apply.
func (h Hook) Wrapper() string {
	if h.Oneshot == "" && len(h.Command) > 0 {
		return h.Command[0]
	}
	return h.Oneshot
}

// HookFile is the path of a Hook.
type HookFile string

const (
	stateDir   = "/var/lib/elastic-etcd"
	hookSuffix = ".hook"
)

// HookFileOf returns the record of a unit, below a root directory.
func HookFileOf(root, unit string) HookFile {
	return HookFile(filepath.Join("/", root, stateDir, unit+hookSuffix))
}

// HookedUnits returns the sorted names of the units that have a record.
func HookedUnits(root string) (units []string) {
	entries, _ := os.ReadDir(filepath.Join("/", root, stateDir)) // without the directory, there is no record
	for _, entry := range entries {
		if unit, isRecord := strings.CutSuffix(entry.Name(), hookSuffix); isRecord {
			units = append(units, unit)
		}
	}
	return units
}

// Exists reports whether there is a record, even if this user may not read it.
func (f HookFile) Exists() bool { return fspath.Exists(string(f)) }

// Read returns the record.
func (f HookFile) Read() (Hook, error) { return atomicfile.ReadJSON[Hook](string(f)) }

// Save writes the record. Only root can read one that contains a password.
func (f HookFile) Save(h Hook, hasPassword bool) error {
	mode := fs.FileMode(0o644)
	if hasPassword {
		mode = 0o600
	}
	return atomicfile.WriteJSON(string(f), h, mode)
}

// Remove removes the record, if there is one.
func (f HookFile) Remove() error { return atomicfile.Remove(string(f)) }
