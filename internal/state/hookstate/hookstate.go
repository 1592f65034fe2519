// Package hookstate has the records of a hook, which the generator reads too. Hook says how the unit has run apply.
// Owner and GeneratorInput give the host the timers of elastic-etcd: the first lasts, and the second ends at the next boot.
package hookstate

import (
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// Scope says which timers a hook starts.
type Scope string

// The scopes. An unknown one starts no timer.
const (
	All     Scope = "all"     // those that setup enables
	Renewal Scope = "renewal" // only the renewal of the certificates
	Enabled Scope = "enabled" // none, because the operator decides with systemctl enable and disable
)

// Owner is the one unit of a host for which the timers work. It is a stored format.
type Owner struct {
	Unit  string `json:"unit"`
	Scope Scope  `json:"scope"`
	// Before is the scope that adopt has replaced, and to which detach returns.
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
	// Flags rank above the configuration files, and Environment below them.
	Flags       environ.Vars `json:"flags"`
	Environment environ.Vars `json:"environment"`
	Timers      []string     `json:"timers"` // those that the hook has started
}

// ReadGeneratorInput returns the record below a root directory, or the zero value if no hook has written one since the boot.
func ReadGeneratorInput(root string) GeneratorInput {
	in, _ := atomicfile.ReadJSON[GeneratorInput](filepath.Join(root, GeneratorInputFile))
	return in
}

// Save writes the record for root alone, because a flag may contain a password.
func (in GeneratorInput) Save(root string) error {
	return atomicfile.WriteJSON(filepath.Join(root, GeneratorInputFile), in, 0o600)
}
