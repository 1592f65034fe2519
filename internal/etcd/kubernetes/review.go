package kubernetes

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// The reasons why a write would harm Kubernetes.
const (
	Unreadable = "unreadable" // one value that kube-apiserver cannot decode fails every list of its kind
	Undefined  = "undefined"  // a custom resource is invisible until somebody installs its definition
	Occupied   = "occupied"   // a deletion in etcd does not take the contents of a namespace or a definition along
)

// Write is a planned change of an object.
type Write struct {
	Key     string
	Value   []byte
	Deletes bool
}

// Review finds the planned writes that would harm Kubernetes. The configuration of kube-apiserver is not in etcd, so
// Review infers from the present values which encryption keys and versions it can read. It covers the keys below one
// --etcd-prefix.
type Review struct {
	prefix    string
	writes    []Write
	isWritten map[string]bool

	// These describe the present.
	encryptions sets                // by resource
	versions    sets                // by resource
	stored      map[string][]string // the versions that each definition stores, by resource; empty if they are unknown
	aggregated  map[string]bool     // the groups of other API servers, which need no definitions
	namespaces  map[string]bool
	allocations map[string]bool

	// These describe the objects that exist after the writes.
	laterVersions sets              // by resource
	occupants     map[string]string // one key for each namespace
}

// sets has a set of strings for each resource.
type sets map[string]map[string]bool

func (s sets) add(resource, element string) {
	if s[resource] == nil {
		s[resource] = map[string]bool{}
	}
	s[resource][element] = true
}

// anyResource is the entry of Review.encryptions that lists the encryption providers and keys of all resources
// together, in the form of encryptionOf.
const anyResource = "*"

// NewReview takes the writes below a prefix. The caller then passes every current key below it to Observe.
func NewReview(prefix string, writes []Write) *Review {
	r := &Review{
		prefix: prefix, writes: writes, isWritten: map[string]bool{},
		encryptions: sets{}, versions: sets{}, stored: map[string][]string{},
		aggregated: map[string]bool{}, namespaces: map[string]bool{}, allocations: map[string]bool{},
		laterVersions: sets{}, occupants: map[string]string{},
	}
	for _, w := range writes {
		r.isWritten[w.Key] = true
		if o, isObject := Read(w.Key, w.Value); isObject && !w.Deletes {
			r.addSurvivor(o)
		}
	}
	return r
}

// Observe takes a key as it is now. One that expires, such as an Event, does not occupy its namespace.
func (r *Review) Observe(key string, value []byte, expires bool) {
	o, isObject := Read(key, value)
	if !isObject {
		return
	}

	p := placeOf(r.prefix, key)
	r.encryptions.add(p.resource, encryptionOf(value))
	if o.IsEncrypted {
		r.encryptions.add(anyResource, encryptionOf(value))
	} else {
		r.versions.add(p.resource, o.version())
	}

	r.declare(o, value)
	for _, allocation := range o.allocations {
		r.allocations[allocation] = true
	}
	if !r.isWritten[key] && !expires {
		r.addSurvivor(o)
	}
}

func (r *Review) addSurvivor(o Object) {
	p := placeOf(r.prefix, o.Key)
	r.laterVersions.add(p.resource, o.version())
	r.occupants[p.namespace] = cmp.Or(r.occupants[p.namespace], o.Key)
}

// declare records an object that others need: a namespace, a definition, or the registration of another API server.
func (r *Review) declare(o Object, value []byte) {
	switch p := placeOf(r.prefix, o.Key); {
	case p.resource == namespaces:
		r.namespaces[p.name] = true
	case p.resource == definitions:
		r.stored[p.defined()] = storedVersions(value)
	case p.resource == apiServices && !o.isAutomatic && !o.IsEncrypted:
		_, group, _ := strings.Cut(p.name, ".")
		r.aggregated[group] = true
	}
}

// Verdicts returns the verdict on each write, by key. The note of a harmful one names the cause.
func (r *Review) Verdicts() map[string]Verdict {
	isNeededByOthers := func(w Write) bool {
		return slices.Contains([]string{namespaces, definitions, apiServices}, placeOf(r.prefix, w.Key).resource)
	}

	verdicts := map[string]Verdict{}
	for _, w := range slices.Concat(filter.Keep(r.writes, isNeededByOthers), filter.Drop(r.writes, isNeededByOthers)) {
		if w.Deletes {
			verdicts[w.Key] = r.judgeDeletion(placeOf(r.prefix, w.Key), verdicts)
			continue
		}

		namespace := placeOf(r.prefix, w.Key).namespace
		if !r.namespaces[namespace] && verdicts[Namespaces(r.prefix)+namespace].Reason == Unreadable {
			verdicts[w.Key] = Verdict{Unreadable, "it needs its namespace, which is skipped"}
			continue
		}

		o, _ := Read(w.Key, w.Value)
		verdicts[w.Key] = r.judgePut(o, w.Value)
		if verdicts[w.Key].Reason == "" {
			r.declare(o, w.Value)
		}
	}
	return verdicts
}

// judgeDeletion takes the verdicts so far, which include those on the namespaces. A namespace that has to stay keeps all of
// its objects, because those that have changed since the restore may need the others.
func (r *Review) judgeDeletion(p place, earlier map[string]Verdict) Verdict {
	switch {
	case p.namespace != "" && earlier[Namespaces(r.prefix)+p.namespace].Reason == Occupied:
		return Verdict{Occupied, "its namespace has to stay"}
	case p.resource == namespaces && r.occupants[p.name] != "":
		return Verdict{Occupied, "it still contains " + r.occupants[p.name]}
	case p.resource == definitions && len(r.laterVersions[p.defined()]) > 0:
		return Verdict{Occupied, "it still has objects below " + r.prefix + p.defined()}
	}
	return Verdict{}
}

func (r *Review) judgePut(o Object, value []byte) Verdict {
	p := placeOf(r.prefix, o.Key)
	if cause := cmp.Or(r.checkEncryption(p, value), r.checkVersion(p, o), r.checkDefinition(p, value)); cause != "" {
		return Verdict{Unreadable, cause}
	}

	_, isDefined := r.stored[p.resource]
	lacksDefinition := p.isCustom() && !isDefined && !r.aggregated[p.group()]
	freePorts := filter.Keep(o.allocations, func(allocation string) bool {
		return strings.HasPrefix(allocation, "node port") && !r.allocations[allocation]
	})

	switch {
	case lacksDefinition:
		return Verdict{Undefined, "its definition " + path.Base(p.resource) + "." + p.group() + " is gone"}
	case o.IsMarked:
		return Verdict{Note: "Kubernetes will delete it again: snapshot log shows where its deletion began"}
	case p.namespace != "" && !r.namespaces[p.namespace]:
		return Verdict{Note: "its namespace is gone"}
	case o.IsEncrypted && len(r.encryptions[anyResource]) == 0:
		return Verdict{Note: "no present value shows that kube-apiserver still has the key " + encryptionOf(value) +
			": if kubectl cannot list its kind afterwards, undo this restore"}
	case o.IsEncrypted && p.resource == "services/specs":
		return Verdict{Note: "it is encrypted, so check with kubectl that no other Service has its address or node port"}
	case o.IsEncrypted && p.resource == namespaces:
		return Verdict{Note: "it is encrypted, so --with-dependents does not find its content: restore that by its keys"}
	case len(freePorts) > 0:
		return Verdict{Note: "kube-apiserver takes up to three minutes to reserve its " + strings.Join(freePorts, " and ") +
			", so create no Service with a node port until then"}
	}
	return Verdict{}
}

// checkEncryption returns "" unless the present values suggest that kube-apiserver no longer has the provider of a value.
// That includes the provider "identity", without which it rejects a value that is not encrypted.
func (r *Review) checkEncryption(p place, value []byte) string {
	own := encryptionOf(value)
	inUse := r.encryptions[p.resource]
	if len(inUse) == 0 && own != "" {
		inUse = r.encryptions[anyResource]
	}

	switch {
	case len(inUse) == 0 || inUse[own]:
		return ""
	case own == "":
		return "it is not encrypted, but all present " + p.resource + " are"
	}
	return "it is encrypted with " + own + ", which none of the present " + p.resource + " uses"
}

// checkVersion returns "" unless a custom resource has a version that is no longer stored.
func (r *Review) checkVersion(p place, o Object) string {
	stored, isDefined := r.stored[p.resource]
	if len(stored) == 0 { // the definition is encrypted
		stored = slices.Collect(maps.Keys(r.versions[p.resource]))
	}

	isKnown := isDefined && len(stored) > 0 && !o.IsEncrypted
	if isKnown && !slices.Contains(stored, o.version()) {
		return "its version " + o.version() + " is no longer stored"
	}
	return ""
}

// checkDefinition returns "" unless an old definition lacks the version of one of its objects.
func (r *Review) checkDefinition(p place, value []byte) string {
	if p.resource != definitions {
		return ""
	}

	stored := storedVersions(value)
	for _, version := range slices.Sorted(maps.Keys(r.laterVersions[p.defined()])) {
		if isKnown := version != "" && len(stored) > 0; isKnown && !slices.Contains(stored, version) {
			return "it does not store the version " + version + ", which some of its objects have"
		}
	}
	return ""
}

// version returns "" for an encrypted object.
func (o Object) version() string {
	_, version := path.Split(o.apiVersion)
	return version
}

// encryptionOf returns PROVIDER:VERSION:NAME of a value that begins with k8s:enc:PROVIDER:VERSION:NAME:, and "" if it is
// not encrypted.
func encryptionOf(value []byte) string {
	const fields, maxLength = 3, 256
	rest, isEncrypted := bytes.CutPrefix(value, []byte(encryptedMagic))
	if !isEncrypted {
		return ""
	}

	parts := strings.SplitN(string(rest[:min(len(rest), maxLength)]), ":", fields+1)
	return cmp.Or(strings.Join(parts[:len(parts)-1], ":"), "an unknown provider")
}

// storedVersions returns nil if a definition cannot be read.
func storedVersions(definition []byte) []string {
	var parsed struct {
		Status struct{ StoredVersions []string }
	}
	if err := json.Unmarshal(definition, &parsed); err != nil {
		return nil
	}
	return parsed.Status.StoredVersions
}

// HasStayed reports whether a restored object still exists, without a deletion mark. The current value is nil if the key
// is gone, and isNewKey means that it was deleted and created again. Objects that Kubernetes derives from others come and
// go at any time, and are never missed.
func (o Object) HasStayed(current []byte, isNewKey bool) bool {
	isDerived := o.isAutomatic || o.is("", "Endpoints") || (o.is("discovery.k8s.io", "EndpointSlice") && o.hasController())
	if isDerived {
		return true
	}

	now, exists := Read(o.Key, current)
	isAnother := isNewKey || (now.UID != o.UID && !now.IsEncrypted && !o.IsEncrypted)
	return exists && !isAnother && !now.IsMarked
}
