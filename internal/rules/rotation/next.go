package rotation

import (
	"slices"
)

// Procedure is the kind of change that a cluster is going through: a rotation, or one of two migrations to a secret.
type Procedure string

// The procedures.
const (
	Rotation  Procedure = "rotation"
	FromHTTP  Procedure = "from-http"
	FromOwnCA Procedure = "from-own-ca"
)

// Step is a change that every member must make before the next step begins.
type Step string

// The steps. Trust, Sign and Drop follow each other, but a migration from http has no Drop. Restore and Replace are
// not part of a procedure, and fix a mistake.
const (
	Restore Step = "restore" // this host's file lacks a secret that is in use
	Replace Step = "replace" // members sign with a secret that the cluster has dropped
	Trust   Step = "trust"
	Sign    Step = "sign"
	Drop    Step = "drop"
)

// Progress says how far a cluster has come in a procedure.
type Progress struct {
	Procedure Procedure
	Next      Step
	// New is the secret that the cluster is switching to, and Old is the one that it replaces, if any.
	New, Old string
	// Remaining are the members that have not completed the step Next.
	Remaining Members
	Members   Members
}

// ProgressOf returns the next step, as seen from a host whose file contains these secrets. It returns nil if there is
// nothing to do.
func ProgressOf(secrets []string, members Members) *Progress {
	for _, rule := range []func([]string, Members) *Progress{usingDropped, missingFromFile, rotationProgress, fromHTTPProgress, fromOwnCAProgress} {
		if p := rule(secrets, members); p != nil {
			p.Members = members
			return p
		}
	}
	return nil
}

// missingFromFile detects a secret that members sign with or trust, but that is not in this host's file.
func missingFromFile(secrets []string, members Members) *Progress {
	for _, m := range members {
		for _, id := range slices.Concat(m.Signs, m.Trusts) {
			if id == OwnCA || slices.Contains(secrets, id) {
				continue
			}
			p := &Progress{Procedure: Rotation, Next: Restore, New: secrets[0], Old: id, Remaining: members.signing(id)}
			switch {
			case len(p.Remaining) > 0 && len(members.rejecting(p.New)) == 0 && !members.anySwitched(id, p.New):
				p.Next = Sign // it was removed too early, but the members can continue without it
			case len(p.Remaining) > 0: // members still need it, so it must go back into the file
			case members.anySwitched(p.New, id): // the members have switched away from it, and some still trust it
				p.Next, p.Remaining = Drop, members.trusting(id)
			default: // a rotation that has not reached this host, or was abandoned
				p.Next, p.New, p.Old, p.Remaining = Trust, id, secrets[0], members.where(func(m Member) bool { return !slices.Contains(m.Trusts, id) })
				if len(p.Remaining) == 0 {
					p.Next = Drop
					p.New = secrets[0]
					p.Old = id
					p.Remaining = members
				}
			}
			return p
		}
	}

	return nil
}

// anySwitched reports whether some member has switched its signing secret from formerID to newID.
func (ms Members) anySwitched(newID, formerID string) bool {
	return slices.ContainsFunc(ms.signing(newID), func(m Member) bool { return m.FormerSecret == formerID })
}

// newAndOldSecret finds out which of two secrets is the new one. The file does not show that, because the new secret is
// on the last line until the second step of the rotation, and on the first line afterwards.
func newAndOldSecret(first, second string, members Members) (next, former string) {
	switch {
	case members.anySwitched(first, second):
		return first, second
	case members.anySwitched(second, first), len(members.signing(second)) == 0:
		return second, first
	}
	return first, second
}

func rotationProgress(secrets []string, members Members) *Progress {
	if len(secrets) < 2 || len(members.signing(secrets[0]))+len(members.signing(secrets[1])) == 0 {
		return nil
	}

	p := &Progress{Procedure: Rotation}
	p.New, p.Old = newAndOldSecret(secrets[0], secrets[1], members)
	behind := members.possiblyNeeding(p.Old)
	rejecting := members.rejecting(p.New)
	allSignWithNew := len(members.signing(p.Old)) == 0 && len(behind) == 0
	noneSignsWithNew := len(members.signing(p.New)) == 0
	trustIncomplete := noneSignsWithNew && len(rejecting) > 0
	seenToReject := slices.ContainsFunc(rejecting, func(m Member) bool { return m.Answers })
	switch {
	case allSignWithNew:
		p.Next, p.Remaining = Drop, members.trusting(p.Old)
	case trustIncomplete || seenToReject:
		p.Next = Trust
		p.Remaining = rejecting
	default:
		p.Next = Sign
		p.Remaining = behind
	}

	return p
}

func fromHTTPProgress(secrets []string, members Members) *Progress {
	plain := members.where(func(m Member) bool { return m.PlainPeers || m.PlainClients })
	if len(plain) == 0 {
		return nil
	}
	p := &Progress{Procedure: FromHTTP, New: secrets[0], Next: Sign, Remaining: plain}
	if left := members.rejecting(p.New); len(left) > 0 && !anyOnHTTPS(secrets, members) {
		p.Next = Trust
		p.Remaining = left
	}
	return p
}

// anyOnHTTPS reports whether some member's peer port has a certificate from one of the secrets. That member switched
// only after it had seen that all members accept the secret.
func anyOnHTTPS(secrets []string, members Members) bool {
	return slices.ContainsFunc(members, func(m Member) bool {
		return !m.PlainPeers && len(m.Signs) > 0 && slices.Contains(secrets, m.Signs[0])
	})
}

func fromOwnCAProgress(secrets []string, members Members) *Progress {
	p := &Progress{Procedure: FromOwnCA, New: secrets[0]}
	ownPeer := func(m Member) bool { return m.Signs[0] == OwnCA }
	signing := members.signing(OwnCA)
	trusting := members.trusting(OwnCA)
	switch {
	case len(trusting) == 0 && !slices.ContainsFunc(signing, ownPeer): // a member may keep such a certificate on its client port
		return nil
	case len(signing) > 0 && len(members.rejecting(p.New)) > 0:
		p.Next, p.Remaining = Trust, members.rejecting(p.New)
	case len(signing) > 0:
		p.Next = Sign
		p.Remaining = signing
	default:
		p.Next = Drop
		p.Remaining = trusting
	}

	return p
}
