package rollout

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
)

// Verb says what the hosts are to do.
type Verb string

// The verbs.
const (
	Restart Verb = "restart"
	Upgrade Verb = "upgrade"
	Prefer  Verb = "prefer" // sign with a secret
	Drop    Verb = "drop"   // remove a secret from the file
)

// Task is what an order asks of each host. It never has a command, a path, a setting or a secret, so
// that whoever can write an order cannot run code on the hosts.
type Task struct {
	Verb Verb `json:"verb"`
	// Version is the minor version of this step of an upgrade, such as 3.6. Goal is that of the last step.
	Version string `json:"version,omitempty"`
	Goal    string `json:"goal,omitempty"`
	// Secret is the ID of the secret to prefer or to drop.
	Secret string `json:"secret,omitempty"`
	// Outage is the operator's consent that a cluster of one or two voters loses its quorum.
	Outage bool `json:"outage,omitempty"`
	// IfChanged leaves an etcd alone that already runs as its next start would.
	IfChanged bool `json:"if_changed,omitempty"`
	// IgnoreLostEndpoints is the operator's consent that members serve less after their restart.
	IgnoreLostEndpoints bool `json:"ignore_lost_endpoints,omitempty"`

	later bool // it has a key that a later elastic-etcd has added
}

// UnmarshalJSON notes unknown keys. A host that ignored one might do more than was ordered.
func (t *Task) UnmarshalJSON(text []byte) error {
	type plain Task
	strict := json.NewDecoder(bytes.NewReader(text))
	strict.DisallowUnknownFields()
	t.later = strict.Decode(new(plain)) != nil
	return json.Unmarshal(text, (*plain)(t))
}

var versionText = regexp.MustCompile(`^[0-9]{1,2}\.[0-9]{1,2}(\.[0-9]{1,3})?$`)

// Validate returns an error unless the task has a known verb, and exactly the values of that verb.
func (t Task) Validate() error {
	hasVersion, valid := t.Version != "" || t.Goal != "", false
	switch t.Verb {
	case Restart:
		valid = !hasVersion && t.Secret == ""
	case Upgrade:
		valid = versionText.MatchString(t.Version) && versionText.MatchString(t.Goal) && t.Secret == ""
	case Prefer, Drop:
		valid = !hasVersion && isSecretID(t.Secret)
	default:
		return fmt.Errorf("its elastic-etcd is too old for this rolling operation: it does not know the action %.20q", t.Verb)
	}
	switch {
	case t.later:
		return fmt.Errorf("its elastic-etcd is too old for this rolling operation: it does not know all options of %s", t.Verb)
	case !valid:
		return fmt.Errorf("the request to %s has an invalid version or secret ID: %.40q", t.Verb, t.Version+t.Goal+t.Secret)
	}
	return nil
}

// Restarts reports whether a host restarts its etcd for the task, and so needs the restart lock.
func (t Task) Restarts() bool { return t.Verb != Prefer }

// String returns the task as in "upgrade to 3.6".
func (t Task) String() string {
	switch {
	case t.Verb == Upgrade:
		return "upgrade to " + t.Version
	case t.Secret != "":
		return fmt.Sprintf("%s the secret %s", t.Verb, t.Secret)
	}
	return string(t.Verb)
}
