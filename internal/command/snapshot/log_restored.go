package snapshot

import (
	"hash/maphash"
	"slices"
)

// digest stands for a key or a value, so that a log of millions of keys needs little memory.
type digest uint64

var digestSeed = maphash.MakeSeed()

func digestOf(data []byte) digest { return digest(maphash.Bytes(digestSeed, data)) }

// restoredKeys finds the deleted keys that have got their value back. A key that an application has only created anew
// is not among them, because the undo would still change it.
type restoredKeys map[digest]keyState

type keyState struct {
	value, deletedValue    digest
	isDeleted, wasRestored bool // since the last deletion
}

func (r *restoredKeys) put(key, value []byte) {
	if *r == nil {
		*r = restoredKeys{}
	}

	k := digestOf(key)
	state := (*r)[k]
	state.value = digestOf(value)
	state.wasRestored = state.wasRestored || (state.isDeleted && state.value == state.deletedValue)
	(*r)[k] = state
}

func (r restoredKeys) remove(key []byte) {
	if state, isKnown := r[digestOf(key)]; isKnown {
		r[digestOf(key)] = keyState{deletedValue: state.value, isDeleted: true}
	}
}

func (r restoredKeys) hasAll(keys []digest) bool {
	return !slices.ContainsFunc(keys, func(key digest) bool { return !r[key].wasRestored })
}
