package rotation

import (
	"slices"
)

// Procedure is what a cluster is in the middle of.
type Procedure string

// The procedures.
const (
	Rotation  Procedure = "rotation"
	FromHTTP  Procedure = "from-http"
	FromOwnCA Procedure = "from-own-ca"
)

// Step is one round through the members.
type Step string

// The steps, in their order. A move from http has no Drop.
const (
	Restore Step = "restore" // no step of a procedure: this host's file lacks a secret that is in use
	Replace Step = "replace" // nor is this: members sign with a secret that the cluster has dropped
	Trust   Step = "trust"
	Sign    Step = "sign"
	Drop    Step = "drop"
)

// Progress is how far a cluster is.
type Progress struct {
	Procedure Procedure
	Next      Step
	// New is the secret that the cluster moves onto, and Old the one that it leaves, if any.
	New, Old string
	// Left are the members that have not taken the step Next.
	Left    Members
	Members Members
}

// ProgressOf returns the next step for a secret file with these secrets, nil if there is none.
func ProgressOf(secrets []string, members Members) *Progress {
	for _, rule := range []func([]string, Members) *Progress{returned, lacking, rotating, fromHTTP, fromOwnCA} {
		if p := rule(secrets, members); p != nil {
			p.Members = members
			return p
		}
	}
	return nil
}

// lacking finds a secret that members sign with or trust, but that is not in the file.
func lacking(secrets []string, members Members) *Progress {
	for _, m := range members {
		for _, id := range slices.Concat(m.Signs, m.Trusts) {
			if id == OwnCA || slices.Contains(secrets, id) {
				continue
			}
			p := &Progress{Procedure: Rotation, Next: Restore, New: secrets[0], Old: id, Left: members.signing(id)}
			switch {
			case len(p.Left) > 0 && len(members.rejecting(p.New)) == 0 && !members.follow(id, p.New):
				p.Next = Sign // too early, but they can go on without it
			case len(p.Left) > 0:
			case members.follow(p.New, id):
				p.Next, p.Left = Drop, members.trusting(id)
			default: // a rotation that has not reached this host, or was given up
				p.Next, p.New, p.Old, p.Left = Trust, id, secrets[0], members.where(func(m Member) bool { return !slices.Contains(m.Trusts, id) })
				if len(p.Left) == 0 {
					p.Next, p.New, p.Old, p.Left = Drop, secrets[0], id, members
				}
			}
			return p
		}
	}
	return nil
}

// follow reports whether a member has changed from one secret to the next.
func (all Members) follow(next, former string) bool {
	return slices.ContainsFunc(all.signing(next), func(m Member) bool { return m.After == former })
}

// direction returns which of two secrets is the new one. The file cannot say that: it has the new
// one last before the second step, and first after it.
func direction(first, second string, members Members) (next, former string) {
	switch {
	case members.follow(first, second):
		return first, second
	case members.follow(second, first), len(members.signing(second)) == 0:
		return second, first
	}
	return first, second
}

func rotating(secrets []string, members Members) *Progress {
	if len(secrets) < 2 || len(members.signing(secrets[0]))+len(members.signing(secrets[1])) == 0 {
		return nil
	}
	p := &Progress{Procedure: Rotation}
	p.New, p.Old = direction(secrets[0], secrets[1], members)
	behind := members.needing(p.Old)
	rejecting := members.rejecting(p.New)
	allSignWithNew := len(members.signing(p.Old)) == 0 && len(behind) == 0
	noneSignsWithNew := len(members.signing(p.New)) == 0
	seenToReject := slices.ContainsFunc(rejecting, func(m Member) bool { return m.Answers })
	switch {
	case allSignWithNew && p.New == secrets[0]:
		p.Next, p.Left = Drop, members.trusting(p.Old)
	case (noneSignsWithNew && len(rejecting) > 0) || seenToReject:
		p.Next, p.Left = Trust, rejecting
	default:
		p.Next, p.Left = Sign, behind
	}
	return p
}

func fromHTTP(secrets []string, members Members) *Progress {
	plain := members.where(func(m Member) bool { return m.PlainPeers || m.PlainClients })
	if len(plain) == 0 {
		return nil
	}
	p := &Progress{Procedure: FromHTTP, New: secrets[0], Next: Sign, Left: plain}
	if left := members.rejecting(p.New); len(left) > 0 && !onHTTPS(secrets, members) {
		p.Next, p.Left = Trust, left
	}
	return p
}

// onHTTPS reports whether a peer port has a certificate from a secret. That member has seen that all
// accept it.
func onHTTPS(secrets []string, members Members) bool {
	return slices.ContainsFunc(members, func(m Member) bool {
		return !m.PlainPeers && len(m.Signs) > 0 && slices.Contains(secrets, m.Signs[0])
	})
}

func fromOwnCA(secrets []string, members Members) *Progress {
	p := &Progress{Procedure: FromOwnCA, New: secrets[0]}
	ownPeer := func(m Member) bool { return m.Signs[0] == OwnCA }
	signing, trusting := members.signing(OwnCA), members.trusting(OwnCA)
	switch {
	case len(trusting) == 0 && !slices.ContainsFunc(signing, ownPeer): // a certificate for the clients alone may stay
		return nil
	case len(signing) > 0 && len(members.rejecting(p.New)) > 0:
		p.Next, p.Left = Trust, members.rejecting(p.New)
	case len(signing) > 0:
		p.Next, p.Left = Sign, signing
	default:
		p.Next, p.Left = Drop, trusting
	}
	return p
}
