package rotation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Host is the state of a host's files.
type Host struct {
	Secrets []string // in the secret file; the operator wants the first to sign
	Trusts  []string // the secrets in its CA file
	Signs   string   // the issuer of its certificate, "" if it has none that is still usable
	After   string   // the secret that it signed with before, if its certificate says so
	// Alone reports that no list of the members is known, so that nobody could be asked.
	Alone bool
}

// Settled reports that there is nothing to choose, so that no member need be asked.
func (h Host) Settled() bool {
	other := func(id string) bool { return id != "" && id != h.Secrets[0] }
	return !slices.ContainsFunc(slices.Concat(h.Secrets, h.Trusts, []string{h.Signs}), other)
}

// Choice says with which secret a host signs, and which it trusts beyond its file.
type Choice struct {
	// Signs may be a secret that was removed from the file. Then the certificate stays, and is not renewed.
	Signs string
	// After is the secret that Signs follows, if this host changes to it.
	After string
	// Keeps are the secrets that were removed from the file, and that members may still sign with.
	Keeps []string
	// Waits says why the first secret does not sign yet, and Early which step was taken too soon.
	Waits, Early string
}

// Choose returns the secrets that work with the members, as near to the file as is safe.
func Choose(h Host, members Members) Choice {
	c := Choice{Signs: signer(h, members)}
	// An old copy of the file only takes the second step back. With a note, the old secret would pass for
	// the new one, and the third step would drop the wrong one.
	goesBack := c.Signs == h.After && slices.Contains(h.Secrets, h.Signs)
	if c.Signs != h.Signs && !goesBack {
		c.After = h.Signs
		for _, m := range members.signing(c.Signs) {
			c.After = cmp.Or(c.After, m.After)
		}
	}
	for _, id := range h.Trusts {
		mayBeInUse := id == c.Signs || h.Alone || len(members.needing(id)) > 0
		if mayBeInUse && !slices.Contains(h.Secrets, id) {
			c.Keeps = append(c.Keeps, id)
		}
	}
	if first := h.Secrets[0]; c.Signs != first {
		c.Waits = fmt.Sprintf("this host signs with the secret %s until every member accepts %s; still missing: %s", c.Signs, first, list(members.rejecting(first)))
	}
	if len(c.Keeps) > 0 {
		c.Early = droppedEarly(c, members)
	}
	return c
}

// signer returns the first secret once all accept it. Until then it is the one that most accept,
// which for a member is nearly always the one that it has. A new host follows the members.
func signer(h Host, members Members) string {
	if !h.Alone && len(members.rejecting(h.Secrets[0])) == 0 {
		return h.Secrets[0]
	}
	score := func(id string) []int {
		takers := len(members) - len(members.rejecting(id))
		if !slices.Contains(h.Secrets, id) { // no request can be made without it
			takers = len(members.trusting(id))
		}
		return []int{takers, count(id == h.Signs), len(members.signing(id))}
	}
	candidates := h.Secrets
	if h.Signs != "" {
		candidates = append(slices.Clip(candidates), h.Signs)
	}
	return slices.MaxFunc(candidates, func(a, b string) int { return slices.Compare(score(a), score(b)) })
}

func count(b bool) int {
	if b {
		return 1
	}
	return 0
}

func droppedEarly(c Choice, members Members) string {
	old := c.Keeps[0]
	if old == c.Signs {
		return fmt.Sprintf("the secret %s was removed from the secret file too early: this host keeps its current certificate, but cannot renew it; put that line back, and run: elastic-etcd status", old)
	}
	return fmt.Sprintf("the secret %s is not in the secret file, but stays trusted while members may sign with it: %s; for the next step, run: elastic-etcd status", old, list(members.needing(old)))
}

func list(members Members) string {
	return cmp.Or(strings.Join(members.Names(), ", "), "no member is known")
}
