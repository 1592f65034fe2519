package etcdauth

// Trigger is the kind of command that asks whether auth should be enabled.
type Trigger int

// The triggers.
const (
	Routine   Trigger = iota // promote, maintain and status
	NewClient                // client add
	Request                  // auth enable
)

// Facts holds the inputs of Decide.
type Facts struct {
	Trigger      Trigger
	Declined     bool // --auth=no
	Bootstrapped bool // this host bootstrapped this cluster with a secret
	On           bool
	Settled      bool // the cluster has settledKey, which records that the decision has been made
	Unused       bool // the cluster has no application keys, and no user but root
}

// Step is what to do about auth.
type Step int

// The steps.
const (
	Leave  Step = iota // do nothing
	Enable             // enable auth, and then record the decision
	Settle             // only record the decision; from then on, auth is up to the operator
)

// Decide enables auth automatically once in the life of a cluster that was bootstrapped with a secret. In any other
// cluster, enabling auth would lock applications out, so it needs an explicit request. The exception is the first
// client of an unused cluster, which also enables auth: no application can be locked out there, and client add may
// run on a host that does not know how the cluster was bootstrapped.
//
// The decision is recorded after auth is enabled. So if a run is interrupted between the two, auth stays on, and the
// next run writes the record.
func Decide(f Facts) Step {
	firstClient := f.Trigger == NewClient && f.Unused
	due := f.Bootstrapped || firstClient
	switch {
	case f.Trigger == Request && !f.On:
		return Enable
	case f.Settled:
		return Leave
	case f.On, f.Declined && f.Bootstrapped:
		return Settle
	case due && !f.Declined:
		return Enable
	}
	return Leave
}
