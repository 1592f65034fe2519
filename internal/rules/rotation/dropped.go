package rotation

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// DroppedKey is the key in which a cluster records the secrets that it has dropped.
var DroppedKey = records.DroppedSecrets.Name

// maxRecorded is how many entries fit into a signed value.
const maxRecorded = 50

// record is the payload of DroppedKey, which docs/internals/trust.md specifies.
type record struct {
	Dropped secret.Dropped `json:"dropped"`
	// Retiring is the entry of the secret that members have stopped signing with. It takes effect once most members do
	// not trust that secret. It is stored in advance, because in a group, no host that has the secret may be left by then.
	Retiring secret.Dropped `json:"retiring,omitempty"`
}

// VerifyDropped verifies and decodes the value of DroppedKey. It returns nil if the value is forged or damaged.
//
// An entry needs two signatures. The entry itself is signed with the dropped secret, so someone who has stolen the
// old secret cannot drop the new one. The whole record is signed with a secret that remains, so the thief cannot drop
// the old secret early either. This also ensures that a host that reads the record always has a secret left.
func VerifyDropped(cas secret.CAs, stored []byte) secret.Dropped {
	return verifyEntries(cas, stored, func(r record) secret.Dropped { return r.Dropped })
}

// VerifyRetiring is like VerifyDropped, but returns the entry of the secret that a rotation is about to drop.
func VerifyRetiring(cas secret.CAs, stored []byte) secret.Dropped {
	return verifyEntries(cas, stored, func(r record) secret.Dropped { return r.Retiring })
}

func verifyEntries(cas secret.CAs, stored []byte, entriesOf func(record) secret.Dropped) secret.Dropped {
	keys := cas.SigningKeys()
	for _, ca := range cas {
		r, err := records.Verify[record](signed.Keys{ca.ID: keys[ca.ID]}, records.DroppedSecrets, stored)
		if err == nil && !r.Dropped.HasID(ca.ID) && !entriesOf(r).HasID(ca.ID) {
			return signedEntries(entriesOf(r))
		}
	}
	return nil
}

func signedEntries(d secret.Dropped) secret.Dropped {
	return filter.Keep(d, func(r secret.Revocation) bool { return r.HasValidSignature() })
}

// SignDropped returns the signed value of DroppedKey. It includes only the entries that other hosts can verify, and
// returns nil if there are none.
func SignDropped(cas secret.CAs, d secret.Dropped, retiring ...secret.Revocation) []byte {
	d = signedEntries(d)
	if len(d)+len(retiring) == 0 {
		return nil
	}
	return signed.SignJSON(cas.SigningKeys(), records.DroppedSecrets.Kind, record{d[max(0, len(d)-maxRecorded):], retiring})
}

// Unrecorded returns the known entries that are missing from the cluster's record, and that can be added to it.
func Unrecorded(known, recorded secret.Dropped) secret.Dropped {
	known = signedEntries(known)
	return slices.DeleteFunc(known[max(0, len(known)-maxRecorded):], func(r secret.Revocation) bool { return recorded.HasID(r.ID) })
}

// switchedAwayFrom returns the members that have switched from formerID to one of the given secrets, and do not trust
// formerID any more.
func (ms Members) switchedAwayFrom(formerID string, secrets []string) Members {
	return ms.where(func(m Member) bool {
		signsWithOne := len(m.Signs) > 0 && m.Signs[0] != formerID && slices.Contains(secrets, m.Signs[0])
		return signsWithOne && m.FormerSecret == formerID && !slices.Contains(m.Trusts, formerID)
	})
}

// SeenDropped returns the secrets that a majority of the members have replaced by a secret in this host's file. It
// does not depend on the cluster's record, so it also detects a manual rotation. memberCount is the number of members,
// including those that were not probed. A single member is not enough evidence, because someone who has stolen an old
// secret could have added that member.
func (ms Members) SeenDropped(secrets []string, memberCount int) (ids []string) {
	for _, m := range ms {
		if m.FormerSecret != "" && !slices.Contains(ids, m.FormerSecret) && len(ms.switchedAwayFrom(m.FormerSecret, secrets)) > memberCount/2 {
			ids = append(ids, m.FormerSecret)
		}
	}
	return ids
}

// MostDistrust reports whether a majority of the members answer and do not trust a secret. Until then, one host that
// has dropped the secret early must not make the others drop it, because applications may still need it.
// memberCount is as in SeenDropped.
func (ms Members) MostDistrust(id string, memberCount int) bool {
	return len(ms.where(func(m Member) bool { return m.Answers && !slices.Contains(m.Trusts, id) })) > memberCount/2
}

// Replacement returns the candidate secret by which the other members have replaced this host's current secrets, or ""
// if there is none. There is such a secret, for example, if this host was reverted to a disk snapshot from before a
// rotation.
func (ms Members) Replacement(candidates, current []string) string {
	trustsOld := func(m Member) bool {
		return slices.ContainsFunc(current, func(id string) bool { return slices.Contains(m.Trusts, id) })
	}

	for _, id := range candidates {
		moved := ms.where(func(m Member) bool { return slices.Contains(m.Accepts, id) && !trustsOld(m) })
		certificateSaysSo := slices.ContainsFunc(current, func(old string) bool { return moved.anySwitched(id, old) })
		isEarlier := slices.ContainsFunc(current, func(old string) bool { return ms.anySwitched(old, id) })
		isReplacement := certificateSaysSo || len(moved) > len(ms.where(trustsOld))
		if isReplacement && !isEarlier {
			return id
		}
	}

	return ""
}

// WithDropped returns a copy of the members in which Dropped is filled in from the list of dropped secrets.
func (ms Members) WithDropped(dropped []string) Members {
	ms = slices.Clone(ms)
	for i, m := range ms {
		ms[i].Dropped = filter.Keep(dropped, func(id string) bool {
			return slices.Contains(m.Trusts, id) || slices.Contains(m.Signs, id)
		})
	}
	return ms
}

// usingDropped detects members that still use a dropped secret. The next step never leads back to that secret.
func usingDropped(secrets []string, members Members) *Progress {
	isCutOff := func(m Member) bool {
		if len(m.Signs) == 0 || slices.Contains(secrets, m.Signs[0]) {
			return false
		}
		othersHaveLeft := len(m.Accepts) == 0 && len(members.switchedAwayFrom(m.Signs[0], secrets)) > 0
		return othersHaveLeft || slices.Contains(m.Dropped, m.Signs[0])
	}

	if left := members.where(isCutOff); len(left) > 0 {
		return &Progress{Procedure: Rotation, Next: Replace, New: secrets[0], Old: left[0].Signs[0], Remaining: left}
	}

	for _, m := range members {
		if len(m.Dropped) > 0 {
			return &Progress{Procedure: Rotation, Next: Drop, New: secrets[0], Old: m.Dropped[0], Remaining: members.trusting(m.Dropped[0])}
		}
	}

	return nil
}

// replaceAdvice says how to fix a host whose only secret was dropped. That host cannot find out by itself, because it
// cannot read the cluster's record.
func (p Progress) replaceAdvice(at HostSetup) advice.Lines {
	how := "put the secret " + p.New + " into the secret file in place of the old one, and restart etcd through elastic-etcd"
	if at.InGroup {
		return advice.LinesOf(p.cutOffText(),
			"next, check that the secret file in the group's user data is "+p.New+", and let the group replace these hosts")
	}
	if at.Unit != "" {
		how = "run elastic-etcd setup with --secret-file and a file that has the secret " + p.New +
			", or put that file in place of the old one and run: systemctl restart " + at.Unit
	}
	return advice.LinesOf(p.cutOffText(), "next, on each of these hosts, "+how)
}

func (p Progress) cutOffText() string {
	return fmt.Sprintf("the cluster has dropped the secret %s, and these members are cut off because they still sign with it: %s", p.Old, joinNames(p.Remaining))
}

// IgnoredLine returns a warning if the secret file contains a dropped secret as well as a valid one, and otherwise
// "".
func IgnoredLine(file string, inFile secret.CAs, dropped secret.Dropped) string {
	i := slices.IndexFunc(inFile, dropped.Has)
	if i < 0 || len(inFile.Except(dropped)) == 0 {
		return ""
	}
	return fmt.Sprintf("the secret %s is ignored, because the cluster has dropped it: "+
		"remove the %s secret from %s, and from the source from which that file is deployed",
		inFile[i].ID, [...]string{"first", "second"}[i], file)
}
