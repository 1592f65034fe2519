package rollout

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
)

// Verb is the kind of action that a task asks for.
type Verb string

// The verbs.
const (
	Restart Verb = "restart"
	Upgrade Verb = "upgrade"
	Prefer  Verb = "prefer" // sign with a secret
	Drop    Verb = "drop"   // remove a secret from the file
	// Retire and Remove are the two steps that replace a secret that only signs: see rotation.Signing.
	Retire Verb = "retire"
	Remove Verb = "remove"
	// ApplySettings restarts etcd with the task's settings, if that changes any. StoreSettings follows once the cluster's
	// record has them, and updates the host's copy.
	ApplySettings Verb = "apply-settings"
	StoreSettings Verb = "store-settings"
)

// Task is what a rolling operation asks of each host. It never contains a command, a path or a secret, and only
// settings that package clusterconf allows, so that someone who can write an Order still cannot run code on the hosts.
type Task struct {
	Verb Verb `json:"verb"`
	// Version is the minor version of this step of an upgrade, such as 3.6. Goal is the version of the last step.
	Version string `json:"version,omitempty"`
	Goal    string `json:"goal,omitempty"`
	// Secret is the ID of the secret to prefer, drop, retire or remove.
	Secret string `json:"secret,omitempty"`
	// Settings are all of the cluster's settings after the change: see clusterconf.Values.Text. Generation is that of the
	// record from which the coordinator has derived them.
	Settings   string `json:"settings,omitempty"`
	Generation uint64 `json:"generation,omitempty"`
	// Unset names the inherited settings to remove, separated by spaces.
	Unset string `json:"unset,omitempty"`
	// Replaced are the hosts' own values that begin to yield to Settings: see clusterconf.Replaced.Text.
	Replaced string `json:"replaced,omitempty"`
	// Outage is the operator's consent to the loss of the quorum in a cluster of one or two voters.
	Outage bool `json:"outage,omitempty"`
	// IfChanged skips an etcd for which a restart would change nothing.
	IfChanged bool `json:"if_changed,omitempty"`
	// IgnoreLostEndpoints is the operator's consent to members serving fewer endpoints after their restart.
	IgnoreLostEndpoints bool `json:"ignore_lost_endpoints,omitempty"`

	hasUnknownKeys bool // the JSON has a key that a newer elastic-etcd has added
}

// UnmarshalJSON remembers whether there are unknown keys, so that Validate can reject the task. A host that ignored
// such a key might do more than it was asked to.
func (t *Task) UnmarshalJSON(text []byte) error {
	type plain Task
	strict := json.NewDecoder(bytes.NewReader(text))
	strict.DisallowUnknownFields()
	t.hasUnknownKeys = strict.Decode(new(plain)) != nil
	return json.Unmarshal(text, (*plain)(t))
}

var versionText = regexp.MustCompile(`^[0-9]{1,2}\.[0-9]{1,2}(\.[0-9]{1,3})?$`)

// Validate returns an error unless the task has a known verb, and exactly the arguments that this verb takes.
func (t Task) Validate() error {
	hasVersion := t.Version != "" || t.Goal != ""
	valid := false
	switch t.Verb {
	case Restart, ApplySettings, StoreSettings:
		valid = !hasVersion && t.Secret == ""
	case Upgrade:
		valid = versionText.MatchString(t.Version) && versionText.MatchString(t.Goal) && t.Secret == ""
	case Prefer, Drop, Retire, Remove:
		valid = !hasVersion && signed.IsSecretID(t.Secret)
	default:
		return fmt.Errorf("its elastic-etcd is too old for this rolling operation: it does not know the action %.20q", t.Verb)
	}

	switch {
	case t.hasUnknownKeys:
		return fmt.Errorf("its elastic-etcd is too old for this rolling operation: it does not know all options of %s", t.Verb)
	case !valid:
		return fmt.Errorf("the request to %s has an invalid version or secret ID: %.40q", t.Verb, t.Version+t.Goal+t.Secret)
	}

	return nil
}

// Restarts reports whether a host restarts its etcd for the task, and so needs the restart lock.
func (t Task) Restarts() bool {
	return !slices.Contains([]Verb{Prefer, Retire, Remove, StoreSettings}, t.Verb)
}

// NeedsAllMembers reports whether a member that is down blocks the task. A host that has missed the cluster's settings
// fetches them by itself, whereas one that has missed a step of a rotation would be locked out.
func (t Task) NeedsAllMembers() bool { return t.Verb != StoreSettings }

// String describes the task, for example as "upgrade to 3.6".
func (t Task) String() string {
	switch {
	case t.Verb == Upgrade:
		return "upgrade to " + t.Version
	case t.Verb == ApplySettings:
		return "apply the settings"
	case t.Verb == StoreSettings:
		return "store the settings"
	case t.Secret != "":
		return fmt.Sprintf("%s the secret %s", t.Verb, t.Secret)
	}
	return string(t.Verb)
}
