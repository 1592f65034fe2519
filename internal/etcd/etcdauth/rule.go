package etcdauth

// Trigger is the kind of command that asks for a decision about auth.
type Trigger int

// The triggers.
const (
	Routine   Trigger = iota // promote, maintain and status
	NewClient                // client add
	Request                  // auth enable
)

// Facts are all that the rule knows.
type Facts struct {
	Trigger  Trigger
	Declined bool // --auth=no
	Founder  bool // this host has founded this cluster with a secret
	On       bool
	Settled  bool // the cluster has the key which says that auth was decided on
	Unused   bool // the cluster has no key of an application, and no user but root
}

// Step is what to do about auth.
type Step int

// The steps.
const (
	Leave  Step = iota
	Enable      // switch it on, then settle
	Settle      // record that it stays as it is, whatever an operator makes of it
)

// Decide switches auth on once in the life of a cluster that a secret has founded. Elsewhere that
// would lock applications out, so it takes a request, or a first client of an unused cluster: client
// add may run on a host that knows nothing of the founding.
//
// The record follows the switch. So a run that ends between the two leaves auth on, and the next one
// settles it.
func Decide(f Facts) Step {
	firstClient := f.Trigger == NewClient && f.Unused
	due := f.Founder || firstClient
	switch {
	case f.Trigger == Request && !f.On:
		return Enable
	case f.Settled:
		return Leave
	case f.On, f.Declined && f.Founder:
		return Settle
	case due && !f.Declined:
		return Enable
	}
	return Leave
}
