// Package hookstate stores what a hook leaves for the other commands and for the systemd generator. A hook is
// "elastic-etcd apply" in a command that the operator has added to etcd's unit, such as ExecStartPre=. Its settings
// are in that command, where other processes cannot reliably read them. There are three records:
//
//   - Hook, one for each unit, has the command and the flags of the last start. It survives a reboot.
//   - Owner, one for each host, says for which unit the timers of elastic-etcd work, and which of them the hook
//     starts. It survives a reboot.
//   - GeneratorInput, one for each host, has the settings from which the generator writes the drop-ins of the timers'
//     services. It is in /run, so the hook writes it again after each boot.
package hookstate

import (
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// Scope says which of the timers of elastic-etcd (maintain, snapshot and metrics) a hook starts.
type Scope string

// The scopes. An unknown one starts no timer.
const (
	All     Scope = "all"     // those that setup enables
	Renewal Scope = "renewal" // only that of maintain, which then just renews the certificates
	Enabled Scope = "enabled" // none, because the operator decides with systemctl enable and disable
)

// Owner names the etcd unit for which the timers work. A host may run several such units, but has only one set of
// timers, so the hooks of the other units start none. It is a stored format.
type Owner struct {
	Unit  string `json:"unit"`
	Scope Scope  `json:"scope"`
	// Before is the scope that the hook had before the command adopt replaced it. The command detach returns to it.
	Before Scope `json:"before,omitempty"`
	// FoundTimerOn means that the operator starts the timer of maintain without the hook, so the scope Renewal
	// does not limit its tasks.
	FoundTimerOn bool `json:"found_timer_on,omitempty"`
}

// The paths of the records.
const (
	OwnerFile          = stateDir + "/timers.json"
	GeneratorInputFile = "/run/elastic-etcd/timers.json"
)

// ReadOwner returns the record below a root directory, or the zero value if it is missing or damaged.
func ReadOwner(root string) Owner {
	o, _ := atomicfile.ReadJSON[Owner](filepath.Join(root, OwnerFile))
	return o
}

// Save writes the record.
func (o Owner) Save(root string) error {
	return atomicfile.WriteJSON(filepath.Join(root, OwnerFile), o, 0o644)
}

// GeneratorInput has what the generator needs to know of a hook, and cannot read from the unit's files.
type GeneratorInput struct {
	Unit string `json:"unit"`
	// Wrapper is the program or the oneshot unit that has run apply, if the unit's files do not show that it does.
	Wrapper string `json:"wrapper,omitempty"`
	// Flags are the hook's flags, as variables. They take precedence over the configuration files, which take
	// precedence over Environment: the variables of the unit, and the defaults.
	Flags       environ.Vars `json:"flags"`
	Environment environ.Vars `json:"environment"`
	Timers      []string     `json:"timers"` // those that the hook has started
}

// ReadGeneratorInput returns the record below a root directory, or the zero value if no hook has written one since
// the boot.
func ReadGeneratorInput(root string) GeneratorInput {
	in, _ := atomicfile.ReadJSON[GeneratorInput](filepath.Join(root, GeneratorInputFile))
	return in
}

// Save writes the record for root alone, because a flag may contain a password.
func (in GeneratorInput) Save(root string) error {
	return atomicfile.WriteJSON(filepath.Join(root, GeneratorInputFile), in, 0o600)
}
