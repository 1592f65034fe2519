package kubernetes

import (
	"cmp"
	"slices"
)

// Deletion is the deletion of an object, together with all that it has taken along.
type Deletion struct {
	Object Object
	// Before is the last revision before the deletion began.
	Before int64
	// Keys counts the keys that are gone so far.
	Keys int
}

// IsRoutine reports whether Kubernetes creates the object again if it is needed, so that nobody wants an undo.
func (d *Deletion) IsRoutine() bool { return d.Object.isAutomatic || d.Object.hasController() }

// Deletions follows the changes to keys, in the order of their revisions. The zero value is ready.
type Deletions struct {
	objects map[string]Object    // those that exist, by key
	byName  map[string]*Deletion // of the objects that are marked or gone
}

// Put returns the deletion of which a write is a step, or nil.
func (all *Deletions) Put(key string, value []byte, revision int64) *Deletion {
	o, isObject := Read(key, value)
	if !isObject {
		delete(all.objects, key)
		return nil
	}

	if all.objects == nil {
		all.objects = map[string]Object{}
		all.byName = map[string]*Deletion{}
	}
	all.objects[key] = o
	if o.IsMarked {
		return all.deletionOf(o, revision)
	}

	for _, name := range o.names() { // it may have been restored, or created again
		delete(all.byName, name)
	}
	return nil
}

// Delete returns the deletion that has removed a key, or nil if the key was no object.
func (all *Deletions) Delete(key string, revision int64) *Deletion {
	o, isObject := all.objects[key]
	if !isObject {
		return nil
	}

	delete(all.objects, key)
	d := all.deletionOf(o, revision)
	d.Keys++
	return d
}

func (all *Deletions) deletionOf(o Object, revision int64) *Deletion {
	var d *Deletion
	for _, name := range slices.Concat([]string{o.UID}, o.parents(), []string{o.claim}) {
		d = cmp.Or(d, all.byName[name])
	}
	if d == nil {
		d = &Deletion{Object: o, Before: revision - 1}
	}

	for _, name := range o.names() {
		all.byName[name] = d
	}
	return d
}
