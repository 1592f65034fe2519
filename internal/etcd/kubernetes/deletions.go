package kubernetes

import (
	"cmp"
	"slices"
	"strings"
)

// Deletion is the deletion of an object, together with all that it has taken along.
type Deletion struct {
	Object Object
	// Before is the last revision before the deletion began.
	Before int64
	// Keys counts the keys that are gone so far.
	Keys int
	// IsUndone means that the object is back.
	IsUndone bool
	// MayBeMarked is the object, its namespace or its definition, if that is encrypted and was changed shortly before.
	// The change may have set a deletion mark, so that the deletion began earlier than Before says.
	MayBeMarked *Encrypted

	containers []*Encrypted // its namespace and its definition, if they are encrypted
}

// IsRoutine reports whether Kubernetes creates the object again if it is needed, so that nobody wants an undo.
func (d *Deletion) IsRoutine() bool {
	isOfType := func(dir string) bool { return strings.Contains(d.Object.Type()+"/", dir) }
	if d.Object.IsEncrypted && slices.ContainsFunc(ofServices, isOfType) {
		return true
	}
	return d.Object.isAutomatic || d.Object.hasController() || slices.ContainsFunc(bookkeeping, isOfType)
}

// ofServices has the types that Kubernetes derives from a Service. Encryption hides that they belong to one.
var ofServices = []string{"/services/endpoints/", "/endpointslices/", "/ipaddresses/"}

// bookkeeping has the types that nodes and their plugins create and delete as Pods come and go, without a controller in
// ownerReferences. They are named by their part of the key, which is never encrypted.
var bookkeeping = []string{
	"/volumeattachments/",
	"/crd.projectcalico.org/ipamhandles/",
	"/crd.projectcalico.org/ipamblocks/",
	"/crd.projectcalico.org/blockaffinities/",
	"/projectcalico.org/workloadendpoints/",
	"/cilium.io/ciliumendpoints/",
	"/cilium.io/ciliumidentities/",
}

// HasLostContainer reports whether the object's encrypted namespace or definition was deleted after it.
func (d *Deletion) HasLostContainer() bool {
	return slices.ContainsFunc(d.containers, func(e *Encrypted) bool { return e.isGone })
}

// Deletions follows the changes to keys, in the order of their revisions. The zero value is ready.
type Deletions struct {
	objects map[string]Object    // those that exist, by key
	byName  map[string]*Deletion // of the objects that are marked or gone

	encrypted map[string]*Encrypted // those that exist, by nameOfEncrypted
	byKey     map[string]*Deletion  // of the encrypted objects that are gone, whose UIDs are unknown
}

// Put returns the deletion of which a write is a step, or nil. The key has existed since the revision created.
func (ds *Deletions) Put(key string, value []byte, created, revision int64) *Deletion {
	o, isObject := Read(key, value)
	if !o.IsEncrypted {
		delete(ds.encrypted, nameOfEncrypted(key))
	}
	if !isObject {
		delete(ds.objects, key)
		return nil
	}

	if ds.objects == nil {
		ds.objects = map[string]Object{}
		ds.byName = map[string]*Deletion{}
		ds.encrypted = map[string]*Encrypted{}
		ds.byKey = map[string]*Deletion{}
	}
	ds.objects[key] = o
	if d := ds.byKey[key]; d != nil {
		d.IsUndone = true
		delete(ds.byKey, key)
	}
	if o.IsEncrypted {
		name := nameOfEncrypted(key)
		ds.encrypted[name] = cmp.Or(ds.encrypted[name], &Encrypted{Key: key, Created: created})
		ds.encrypted[name].addChange(revision)
	}
	if o.IsMarked {
		return ds.deletionOf(o, revision)
	}

	if d := ds.byName[o.UID]; d != nil && d.Object.UID == o.UID {
		d.IsUndone = true
	}
	for _, name := range o.names() { // it may have been restored, or created again
		delete(ds.byName, name)
	}
	return nil
}

// Delete returns the deletion that has removed a key, or nil if the key was no object.
func (ds *Deletions) Delete(key string, revision int64) *Deletion {
	o, isObject := ds.objects[key]
	if !isObject {
		return nil
	}

	delete(ds.objects, key)
	d := ds.deletionOf(o, revision)
	d.Keys++
	if o.IsEncrypted && d.Object.Key == key {
		ds.byKey[key] = d
	}

	if e := ds.encrypted[nameOfEncrypted(key)]; e != nil {
		e.isGone = true
		delete(ds.encrypted, nameOfEncrypted(key))
	}
	return d
}

func (ds *Deletions) deletionOf(o Object, revision int64) *Deletion {
	var d *Deletion
	for _, name := range slices.Concat([]string{o.UID}, o.parents(), []string{o.claim}) {
		d = cmp.Or(d, ds.byName[name])
	}
	if d == nil {
		d = ds.begin(o, revision)
	}

	for _, name := range o.names() {
		ds.byName[name] = d
	}
	return d
}

func (ds *Deletions) begin(o Object, revision int64) *Deletion {
	d := &Deletion{Object: o, Before: revision - 1}
	for _, name := range o.parents() {
		if e := ds.encrypted[name]; e != nil {
			d.containers = append(d.containers, e)
		}
	}

	for _, e := range slices.Concat(d.containers, []*Encrypted{ds.encrypted[nameOfEncrypted(o.Key)]}) {
		if e.wasChangedShortlyBefore(revision) {
			d.MayBeMarked = cmp.Or(d.MayBeMarked, e)
		}
	}
	return d
}
