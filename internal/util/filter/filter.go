// Package filter selects elements of a slice without changing it, and orders them by a condition.
//
// A result is nil only if the input is nil, so an empty selection is still [] in JSON.
package filter

import "slices"

// Keep returns a copy of a slice with only the elements that match.
func Keep[S ~[]E, E any](list S, matches func(E) bool) S {
	return Drop(list, func(e E) bool { return !matches(e) })
}

// Drop returns a copy of a slice without the elements that match.
func Drop[S ~[]E, E any](list S, matches func(E) bool) S {
	return slices.DeleteFunc(slices.Clone(list), matches)
}

// FalseFirst is like cmp.Compare, for booleans.
func FalseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}
