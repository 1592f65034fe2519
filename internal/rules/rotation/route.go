package rotation

import (
	"errors"
	"fmt"
	"slices"
)

// Confirmation is the operator's statement that the applications are ready for a step. Probing the members cannot
// show that.
type Confirmation string

// The confirmations. Each is valid for one step.
const (
	BothCAs         Confirmation = "both-cas"         // before a member signs with the new secret
	NewCertificates Confirmation = "new-certificates" // before a member stops trusting the old one
)

// Stage is a remaining step, with the confirmation that it requires, if any.
type Stage struct {
	Step  Step
	Needs Confirmation
}

// Route is the remaining part of a rotation.
type Route struct {
	New, Old string
	Stages   []Stage
	// Remaining are the members that have not completed the first of the stages.
	Remaining Members
}

// Errors of RouteOf.
var (
	ErrNoRotation  = errors.New("no rotation is under way")
	ErrUnreachable = errors.New("a rotation needs every member")
)

// RouteOf returns the remaining steps of a rotation, for a coordinating host whose file contains these secrets.
// hasApplications says whether any application uses the cluster.
func RouteOf(secrets []string, members Members, hasApplications bool) (Route, error) {
	if unreachable := members.where(func(m Member) bool { return !m.Answers }); len(unreachable) > 0 {
		return Route{}, fmt.Errorf("%w: first start or evict %s", ErrUnreachable, joinNames(unreachable))
	}

	p := ProgressOf(secrets, members)
	switch {
	case p == nil:
		return Route{}, ErrNoRotation
	case p.Procedure != Rotation:
		return Route{}, errors.New("the cluster is still migrating to its secret: elastic-etcd status prints the next step of that migration")
	case p.Next == Replace:
		return Route{}, fmt.Errorf("%s; give their hosts the secret %s, as elastic-etcd status describes", p.cutOffText(), p.New)
	case !slices.Contains(secrets, p.New):
		return Route{}, fmt.Errorf("this host's secret file lacks the new secret %s, which members trust: give it the file with both secrets", p.New)
	case !slices.Contains(secrets, p.Old) && p.Next != Drop:
		return Route{}, fmt.Errorf("this host's secret file lacks the secret %s, with which members sign (%s): "+
			"give it the file with both secrets", p.Old, joinNames(p.Remaining))
	}

	stages := []Stage{{Step: Trust}, {Step: Sign}, {Step: Drop}}
	trust := &stages[0]
	sign := &stages[1]
	drop := &stages[2]
	if hasApplications && len(members.signing(p.Old)) > 0 {
		sign.Needs = BothCAs
	}

	if secrets[0] == p.New { // the new secret is first in the file, so hosts switch to it by themselves once all members trust it
		trust.Needs = sign.Needs
	}

	if hasApplications && len(members.trusting(p.Old)) > 0 {
		drop.Needs = NewCertificates
	}

	if p.Next == Drop && secrets[0] == p.Old { // unless its file changes first, this host returns to the old secret
		p.Next = Sign
	}

	next := slices.IndexFunc(stages, func(s Stage) bool { return s.Step == p.Next })
	return Route{New: p.New, Old: p.Old, Stages: stages[next:], Remaining: p.Remaining}, nil
}

// Title returns the heading of a step.
func (r Route) Title(s Step) string {
	switch s {
	case Trust:
		return "step 1 of 3, trust both secrets"
	case Sign:
		return "step 2 of 3, sign with " + r.New
	}
	return "step 3 of 3, drop " + r.Old
}
