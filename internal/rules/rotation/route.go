package rotation

import (
	"errors"
	"fmt"
	"slices"
)

// Confirmation is the operator's statement about the applications. No port of a member shows it.
type Confirmation string

// The confirmations. Each counts for one step.
const (
	BothCAs         Confirmation = "both-cas"         // before a member signs with the new secret
	NewCertificates Confirmation = "new-certificates" // before a member stops trusting the old one
)

// Stage is a step that is left, with the confirmation that must come before it, if any.
type Stage struct {
	Step  Step
	Needs Confirmation
}

// Route is what is left of a rotation.
type Route struct {
	New, Old string
	Stages   []Stage
	// Left are the members that have not taken the first of the stages.
	Left Members
}

// Errors of RouteOf.
var (
	ErrNoRotation = errors.New("no rotation is under way")
	ErrSilent     = errors.New("a rotation needs every member")
)

// RouteOf returns the steps that a host with these secrets in its file can order. used says whether
// the cluster has applications.
func RouteOf(secrets []string, members Members, used bool) (Route, error) {
	if silent := members.where(func(m Member) bool { return !m.Answers }); len(silent) > 0 {
		return Route{}, fmt.Errorf("%w: first start or evict %s", ErrSilent, list(silent))
	}
	p := ProgressOf(secrets, members)
	switch {
	case p == nil:
		return Route{}, ErrNoRotation
	case p.Procedure != Rotation:
		return Route{}, errors.New("the cluster is still migrating to its secret: elastic-etcd status prints the next step of that migration")
	case p.Next == Replace:
		return Route{}, fmt.Errorf("%s; give their hosts the secret %s, as elastic-etcd status describes", p.cutOff(), p.New)
	case !slices.Contains(secrets, p.New):
		return Route{}, fmt.Errorf("this host's secret file lacks the new secret %s, which members trust: give it the file with both secrets", p.New)
	case !slices.Contains(secrets, p.Old) && p.Next != Drop:
		return Route{}, fmt.Errorf("this host's secret file lacks the secret %s, with which members sign (%s): give it the file with both secrets", p.Old, list(p.Left))
	}
	stages := []Stage{{Step: Trust}, {Step: Sign}, {Step: Drop}}
	trust, sign, drop := &stages[0], &stages[1], &stages[2]
	if used && len(members.signing(p.Old)) > 0 {
		sign.Needs = BothCAs
	}
	if secrets[0] == p.New { // hosts then sign with it as soon as all trust it, without an order
		trust.Needs = sign.Needs
	}
	if used && len(members.trusting(p.Old)) > 0 {
		drop.Needs = NewCertificates
	}
	next := slices.IndexFunc(stages, func(s Stage) bool { return s.Step == p.Next })
	return Route{New: p.New, Old: p.Old, Stages: stages[next:], Left: p.Left}, nil
}

// Title words a step of the route.
func (r Route) Title(s Step) string {
	switch s {
	case Trust:
		return "step 1 of 3, trust both"
	case Sign:
		return "step 2 of 3, sign with " + r.New
	}
	return "step 3 of 3, drop " + r.Old
}
