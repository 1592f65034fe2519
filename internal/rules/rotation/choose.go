package rotation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Host describes the secrets in a host's files. All strings are IDs of secrets.
type Host struct {
	Secrets      []string // the secrets in its secret file; the operator wants it to sign with the first
	Trusts       []string // the secrets in its CA file
	Signs        string   // the issuer of its certificate, or "" if it has no usable certificate
	FormerSecret string   // the secret that it signed with before, if its certificate records that
	// KnowsNoMembers is true if the host knows no member list, and so could not probe any member.
	KnowsNoMembers bool
	// InGroup is true in an auto-scaling group, where the secret file is the one from the host's launch, and nobody edits it.
	InGroup bool
}

// HasSingleSecret reports whether the host knows only one secret. It then has no choice to make, and does not need to probe
// the members.
func (h Host) HasSingleSecret() bool {
	other := func(id string) bool { return id != "" && id != h.Secrets[0] }
	return !slices.ContainsFunc(slices.Concat(h.Secrets, h.Trusts, []string{h.Signs}), other)
}

// Choice says which secret a host signs with, and which secrets it trusts in addition to those in its secret file.
type Choice struct {
	// Signs is the secret to sign with. It may be a secret that was removed from the file. The host then keeps its
	// certificate, but cannot renew it.
	Signs string
	// FormerSecret is the previous signing secret, if this host is switching to Signs.
	FormerSecret string
	// StillTrusted are the secrets that stay trusted although they were removed from the file, because members may still
	// sign with them.
	StillTrusted []string
	// WaitReason says why the host does not sign with the first secret yet. TooEarlyWarning says which step the
	// operator took too soon.
	WaitReason, TooEarlyWarning string
}

// Choose decides which secrets a host uses. It follows the secret file as closely as it can without cutting the host
// off from the members.
func Choose(h Host, members Members) Choice {
	if h.InGroup && members.haveLeftFirstOf(h.Secrets) {
		// The host was launched from the user data of the first step. If it returned to the old secret, hosts with only
		// the new one could not join.
		h.Secrets = []string{h.Secrets[1], h.Secrets[0]}
	}

	c := Choice{Signs: chooseSigner(h, members)}
	// If an old copy of the secret file is deployed again, the host returns to the old secret. That only undoes the
	// second step of the rotation, so it must not be recorded as a switch. Otherwise the old secret would look like the
	// new one, and the third step would drop the wrong secret.
	goesBack := c.Signs == h.FormerSecret && slices.Contains(h.Secrets, h.Signs)
	if c.Signs != h.Signs && !goesBack {
		c.FormerSecret = cmp.Or(h.Signs, members.replacedBy(c.Signs, h.Secrets))
	}

	for _, id := range h.Trusts {
		mayBeInUse := id == c.Signs || h.KnowsNoMembers || len(members.possiblyNeeding(id)) > 0
		if mayBeInUse && !slices.Contains(h.Secrets, id) {
			c.StillTrusted = append(c.StillTrusted, id)
		}
	}

	if first := h.Secrets[0]; c.Signs != first {
		c.WaitReason = fmt.Sprintf("this host signs with the secret %s until every member accepts %s; still missing: %s",
			c.Signs, first, joinNames(members.rejecting(first)))
	}

	if len(c.StillTrusted) > 0 {
		c.TooEarlyWarning = droppedEarlyWarning(c, members)
	}

	return c
}

// haveLeftFirstOf reports whether the members have completed the switch from the first of two secrets to the second.
func (ms Members) haveLeftFirstOf(secrets []string) bool {
	return len(secrets) == 2 && len(ms.signing(secrets[0])) == 0 && ms.anySwitched(secrets[1], secrets[0])
}

// replacedBy returns the former secret to record in the first certificate of a new host, which has these secrets and
// signs with signer.
//
// If hosts are replaced instead of changed, no member ever switches its secret. So the first host that signs with the
// new secret must record the direction of the rotation, and later hosts copy it from there.
func (ms Members) replacedBy(signer string, secrets []string) (former string) {
	for _, m := range ms.signing(signer) {
		former = cmp.Or(former, m.FormerSecret)
	}
	for _, id := range secrets {
		isFirstToSwitch := len(ms.signing(signer)) == 0 && len(ms.signing(id)) > 0
		if isFirstToSwitch && !ms.anySwitched(id, signer) {
			return id
		}
	}
	return former
}

// chooseSigner returns the secret to sign with. That is the first secret in the file, once all members accept it. Until
// then it is the secret that the most members accept. So a member nearly always keeps the secret that it already uses,
// and a new host chooses the same secret as the members.
func chooseSigner(h Host, members Members) string {
	if !h.KnowsNoMembers && len(members.rejecting(h.Secrets[0])) == 0 {
		return h.Secrets[0]
	}

	score := func(id string) []int {
		accepting := len(members) - len(members.rejecting(id))
		if !slices.Contains(h.Secrets, id) { // this host cannot probe with a secret that it does not have
			accepting = len(members.trusting(id))
		}
		return []int{accepting, oneIf(id == h.Signs), len(members.signing(id))}
	}

	candidates := h.Secrets
	if h.Signs != "" {
		candidates = append(slices.Clip(candidates), h.Signs)
	}

	return slices.MaxFunc(candidates, func(a, b string) int { return slices.Compare(score(a), score(b)) })
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}

func droppedEarlyWarning(c Choice, members Members) string {
	old := c.StillTrusted[0]
	if old == c.Signs {
		return fmt.Sprintf("the secret %s was removed from the secret file too early: "+
			"this host keeps its current certificate, but cannot renew it; put that line back, and run: elastic-etcd status", old)
	}
	return fmt.Sprintf("the secret %s is not in the secret file, but stays trusted while members may sign with it: %s; "+
		"for the next step, run: elastic-etcd status", old, joinNames(members.possiblyNeeding(old)))
}

func joinNames(members Members) string {
	return cmp.Or(strings.Join(members.Names(), ", "), "no member is known")
}
