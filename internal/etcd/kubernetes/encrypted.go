package kubernetes

import (
	"path"
	"slices"
	"strings"
)

const (
	// shortly is the number of revisions within which a write may have begun a deletion. Revisions have no exact times.
	shortly = 1000
	// maxChanges is how many changes of an encrypted object are remembered. A deletion makes only a few.
	maxChanges = 8
)

// Encrypted is the history of an object that cannot be read. Each write but the first may have set a deletion mark.
type Encrypted struct {
	Key     string
	Created int64
	Changes []int64 // the revisions of the last writes after its creation

	isGone bool
}

func (e *Encrypted) addChange(revision int64) {
	if revision > e.Created && !slices.Contains(e.Changes, revision) {
		e.Changes = append(e.Changes[max(0, len(e.Changes)+1-maxChanges):], revision)
	}
}

func (e *Encrypted) wasChangedShortlyBefore(revision int64) bool {
	return e != nil && len(e.Changes) > 0 && revision-e.Changes[len(e.Changes)-1] <= shortly
}

// nameOfEncrypted returns the name by which dependents refer to an encrypted namespace or definition, or else the key.
func nameOfEncrypted(key string) string {
	prefix, name, isDefinition := strings.Cut(key, "/apiextensions.k8s.io/customresourcedefinitions/")
	if !isDefinition {
		return key
	}

	plural, group, _ := strings.Cut(name, ".")
	return path.Join(prefix, group, plural)
}
