package kubernetes

import (
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Roots are the objects whose deletion is to be undone.
type Roots []Object

// Candidates returns a test for the objects that WithDependents may need, so that the caller can drop all others.
func (roots Roots) Candidates() func(Object) bool {
	names := map[string]bool{}
	namespaces := map[string]bool{}
	for _, root := range roots {
		for _, name := range root.names() {
			names[name] = true
		}
		if !root.isNamespace() {
			namespaces[root.Namespace] = true
		}
	}

	return func(o Object) bool {
		isChild := slices.ContainsFunc(o.parents(), func(name string) bool { return names[name] })
		isInReach := namespaces[o.Namespace] || namespaces[""] || o.Namespace == ""
		return isChild || (isInReach && len(o.Owners) > 0)
	}
}

// WithDependents returns the roots, and the candidates that their deletion takes along.
func (roots Roots) WithDependents(candidates []Object) []Object {
	children := map[string][]Object{}
	for _, o := range candidates {
		for _, name := range o.parents() {
			children[name] = append(children[name], o)
		}
	}

	family := slices.Clone(roots)
	isTaken := map[string]bool{}
	for _, root := range roots {
		isTaken[root.Key] = true
	}

	for i := 0; i < len(family); i++ {
		parent := family[i]
		for _, name := range parent.names() {
			for _, child := range children[name] {
				crossesNamespaces := parent.Namespace != "" && child.Namespace != parent.Namespace
				if !isTaken[child.Key] && !crossesNamespaces {
					isTaken[child.Key] = true
					family = append(family, child)
				}
			}
		}
	}
	return family
}

// Undo compares deleted objects with those that exist now.
type Undo struct {
	family []Object
	exists map[string]bool // has an entry for each name, key and allocation that matters
	now    []Object        // those of the family that still exist
	uids   map[string]bool // of the family

	hasEncrypted bool // so an owner may exist although its UID was not seen
}

// NewUndo takes the result of WithDependents. The caller then passes every current key to Observe.
func NewUndo(family []Object) *Undo {
	u := &Undo{family: WriteOrder(family), exists: map[string]bool{}, uids: map[string]bool{}}
	for _, o := range family {
		u.uids[o.UID] = !o.IsEncrypted
		for _, name := range slices.Concat(o.parents(), o.allocations, []string{o.Key, o.volumeKey()}) {
			u.exists[name] = false
		}
	}
	return u
}

func (o Object) volumeKey() string { return o.Prefix() + "persistentvolumes/" + o.volume }

// Observe takes a key as it is now.
func (u *Undo) Observe(key string, value []byte) {
	o, _ := Read(key, value)
	u.hasEncrypted = u.hasEncrypted || o.IsEncrypted
	if u.uids[o.UID] {
		u.now = append(u.now, o)
	}

	for _, name := range slices.Concat(o.names(), o.allocations, []string{key}) {
		if _, matters := u.exists[name]; matters && !o.IsMarked {
			u.exists[name] = true
		}
	}
}

// UnderWay returns an object that Kubernetes has yet to delete. Until it has, it would delete the restored ones too.
// A Pod on a dead node can stay for long, and takes nothing along.
func (u *Undo) UnderWay() (Object, bool) {
	for _, o := range u.now {
		isDoomed := o.IsMarked || u.hasLostOwners(o, u.exists)
		if isDoomed && !o.isControlledPod() {
			return o, true
		}
	}
	return Object{}, false
}

func (o Object) isControlledPod() bool { return o.is("", "Pod") && o.hasController() }

func (u *Undo) hasLostOwners(o Object, exists map[string]bool) bool {
	mayExist := func(owner Owner) bool { return exists[owner.UID] || (u.hasEncrypted && !u.uids[owner.UID]) }
	return len(o.Owners) > 0 && !slices.ContainsFunc(o.Owners, mayExist)
}

// The reasons to leave an object out.
const (
	Recreated   = "recreated"   // a controller creates it again
	Allocated   = "allocated"   // our writes bypass the allocators of addresses and ports
	Terminating = "terminating" // it had its deletion mark already
	Orphaned    = "orphaned"    // its namespace or its owners stay deleted
)

// Verdict says why a missing object is left out, or what the operator should know about it.
type Verdict struct{ Reason, Note string }

// Verdicts returns the verdict on each missing object, by key.
func (u *Undo) Verdicts() map[string]Verdict {
	missing := filter.Drop(u.family, func(o Object) bool { return u.exists[o.Key] })
	willExist := maps.Clone(u.exists)
	for _, o := range missing { // so that owners in a circle keep each other
		willExist[o.UID] = true
		willExist[o.Key] = true
	}

	verdicts := map[string]Verdict{}
	for _, o := range missing {
		verdicts[o.Key] = u.judge(o, willExist)
		if verdicts[o.Key].Reason != "" {
			delete(willExist, o.UID)
			delete(willExist, o.Key)
		}
	}
	return verdicts
}

func (u *Undo) judge(o Object, willExist map[string]bool) Verdict {
	taken := filter.Keep(o.allocations, func(allocation string) bool { return u.exists[allocation] })
	hasLostNamespace := o.Namespace != "" && !willExist[o.namespaceKey()]

	switch {
	case o.IsMarked:
		return Verdict{Reason: Terminating}
	case o.isControlledPod():
		return Verdict{Reason: Recreated}
	case hasLostNamespace || u.hasLostOwners(o, willExist):
		return Verdict{Reason: Orphaned}
	case len(taken) > 0:
		return Verdict{Allocated, "another Service has its " + taken[0]}
	case o.volume != "" && !willExist[o.volumeKey()]:
		return Verdict{Note: "its volume " + o.volume + " is gone"}
	case o.is("batch", "Job") && !o.hasFinished:
		return Verdict{Note: "this Job had not finished, and will run again"}
	}
	return Verdict{}
}
