package rotation

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// DroppedKey is the key in which a cluster records the secrets that it has dropped.
const DroppedKey = "_elastic-etcd/dropped"

const (
	kindDropped rollout.Kind = "dropped"
	// maxRecorded is how many revocations fit into a signed value.
	maxRecorded = 50
)

// record is the payload of DroppedKey, which docs/trust.md specifies.
type record struct {
	Dropped secret.Dropped `json:"dropped"`
}

// OpenDropped reads the value of DroppedKey. It returns nothing for one that is forged or damaged.
//
// An entry needs two signatures. The dropped secret has signed the entry, so the thief of an old secret
// cannot drop the new one. A secret that remains has signed the record, so he cannot drop the old one
// early either, and a reader is never left without a secret.
func OpenDropped(cas secret.CAs, sealed []byte) secret.Dropped {
	keys := cas.OrderKeys()
	for _, ca := range cas {
		var r record
		payload, err := rollout.Open(rollout.Keys{ca.ID: keys[ca.ID]}, kindDropped, sealed)
		if err == nil && json.Unmarshal(payload, &r) == nil && !r.Dropped.HasID(ca.ID) {
			return signed(r.Dropped)
		}
	}
	return nil
}

func signed(d secret.Dropped) secret.Dropped {
	return slices.DeleteFunc(slices.Clone(d), func(r secret.Revocation) bool { return !r.Signed() })
}

// SealDropped returns the value of DroppedKey for the entries that other hosts can verify, or nil if
// there are none.
func SealDropped(cas secret.CAs, d secret.Dropped) []byte {
	d = signed(d)
	if len(d) == 0 {
		return nil
	}
	payload, _ := json.Marshal(record{d[max(0, len(d)-maxRecorded):]}) // cannot fail: it has only strings and bytes
	return rollout.Seal(cas.OrderKeys(), kindDropped, payload)
}

// Unrecorded returns the entries that a host knows, and that the cluster's record lacks and can take.
func Unrecorded(known, recorded secret.Dropped) secret.Dropped {
	known = signed(known)
	return slices.DeleteFunc(known[max(0, len(known)-maxRecorded):], func(r secret.Revocation) bool { return recorded.HasID(r.ID) })
}

// leaving returns those that have changed from a secret to one of these, and no longer trust it.
func (all Members) leaving(former string, secrets []string) Members {
	return all.where(func(m Member) bool {
		signsWithOne := len(m.Signs) > 0 && m.Signs[0] != former && slices.Contains(secrets, m.Signs[0])
		return signsWithOne && m.After == former && !slices.Contains(m.Trusts, former)
	})
}

// SeenDropped returns the secrets that most members have left for one in this host's file. That needs
// no record, so it also finds a rotation by hand. size is the number of members, with those that were
// not asked. One member is not enough, because the thief of an old secret could have added it.
func (all Members) SeenDropped(secrets []string, size int) (ids []string) {
	for _, m := range all {
		if m.After != "" && !slices.Contains(ids, m.After) && len(all.leaving(m.After, secrets)) > size/2 {
			ids = append(ids, m.After)
		}
	}
	return ids
}

// MostDistrust reports whether most members are seen not to trust a secret. Until then, one host that
// has dropped it early must not make the others drop it, because applications may still need it.
func (all Members) MostDistrust(id string) bool {
	return len(all.where(func(m Member) bool { return m.Answers && !slices.Contains(m.Trusts, id) })) > len(all)/2
}

// Replacement returns the one of the given secrets that the other members use in place of all that a
// host has, as when that host was reverted to a snapshot from before a rotation. It is "" without one.
func (all Members) Replacement(given, has []string) string {
	trustsOld := func(m Member) bool {
		return slices.ContainsFunc(has, func(id string) bool { return slices.Contains(m.Trusts, id) })
	}
	for _, id := range given {
		moved := all.where(func(m Member) bool { return slices.Contains(m.Accepts, id) && !trustsOld(m) })
		saysSo := slices.ContainsFunc(has, func(old string) bool { return moved.follow(id, old) })
		isEarlier := slices.ContainsFunc(has, func(old string) bool { return all.follow(old, id) })
		if !isEarlier && (saysSo || len(moved) > len(all.where(trustsOld))) {
			return id
		}
	}
	return ""
}

// Knowing returns the members with Dropped filled in.
func (all Members) Knowing(dropped []string) Members {
	all = slices.Clone(all)
	for i, m := range all {
		all[i].Dropped = slices.DeleteFunc(slices.Clone(dropped), func(id string) bool {
			return !slices.Contains(m.Trusts, id) && !slices.Contains(m.Signs, id)
		})
	}
	return all
}

// returned finds a dropped secret that members still have. No step leads back to it.
func returned(secrets []string, members Members) *Progress {
	isCutOff := func(m Member) bool {
		if len(m.Signs) == 0 || slices.Contains(secrets, m.Signs[0]) {
			return false
		}
		othersHaveLeft := len(m.Accepts) == 0 && len(members.leaving(m.Signs[0], secrets)) > 0
		return othersHaveLeft || slices.Contains(m.Dropped, m.Signs[0])
	}
	if left := members.where(isCutOff); len(left) > 0 {
		return &Progress{Procedure: Rotation, Next: Replace, New: secrets[0], Old: left[0].Signs[0], Left: left}
	}
	for _, m := range members {
		if len(m.Dropped) > 0 {
			return &Progress{Procedure: Rotation, Next: Drop, New: secrets[0], Old: m.Dropped[0], Left: members.trusting(m.Dropped[0])}
		}
	}
	return nil
}

// replaceAdvice says what a host needs that has only a dropped secret. That host cannot read the record.
func (p Progress) replaceAdvice(at Place) Advice {
	how := "put the secret " + p.New + " into the secret file in place of the old one, and restart etcd through elastic-etcd"
	if at.Unit != "" {
		how = "run elastic-etcd setup with --secret-file and a file that has the secret " + p.New + ", or put that file in place of the old one and run: systemctl restart " + at.Unit
	}
	return Advice{Text: []string{p.cutOff(), "next, on each of these hosts, " + how}}
}

func (p Progress) cutOff() string {
	return fmt.Sprintf("the cluster has dropped the secret %s, and these members are cut off because they still sign with it: %s", p.Old, list(p.Left))
}

// IgnoredLine returns the warning for a secret file that has a dropped secret beside another, or "".
func IgnoredLine(file string, inFile secret.CAs, dropped secret.Dropped) string {
	i := slices.IndexFunc(inFile, dropped.Has)
	if i < 0 || len(inFile.Except(dropped)) == 0 {
		return ""
	}
	return fmt.Sprintf("the secret %s is ignored, because the cluster has dropped it: remove the %s secret from %s, and from the source from which that file is deployed",
		inFile[i].ID, [...]string{"first", "second"}[i], file)
}
