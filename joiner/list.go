package joiner

import (
	"cmp"
	"slices"
)

// find returns the first element that satisfies a condition.
func find[T any](list []T, so func(T) bool) (found T, ok bool) {
	if i := slices.IndexFunc(list, so); i >= 0 {
		return list[i], true
	}
	return found, false
}

func count[T any](list []T, so func(T) bool) (n int) {
	for i := range list {
		if so(list[i]) {
			n++
		}
	}
	return n
}

func mapped[T, U any](list []T, f func(T) U) []U {
	result := make([]U, len(list))
	for i := range list {
		result[i] = f(list[i])
	}
	return result
}

// sorted returns a sorted copy.
func sorted[T cmp.Ordered](list []T) []T {
	list = slices.Clone(list)
	slices.Sort(list)
	return list
}

func last(plans []Plan) Plan { return plans[len(plans)-1] }
