package kubernetes

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// WriteOrder returns the objects in the order in which they can come back while the controllers run:
//
//  1. namespaces and definitions;
//  2. objects without owners and dependents, such as the volume claims that a StatefulSet would otherwise create anew;
//  3. each owner, directly followed by its dependents, because the garbage collector deletes a dependent that comes
//     first, and a controller replaces one that comes late;
//  4. objects in a circle of owners, and encrypted ones, whose owners are unknown.
func WriteOrder(objects []Object) (ordered []Object) {
	awaited := map[string]bool{}
	dependents := map[string][]Object{}
	for _, o := range objects {
		awaited[o.UID] = !o.IsEncrypted
		awaited[o.Key] = !o.IsEncrypted // a token may know only the name of its account
		for _, owner := range o.Owners {
			dependents[owner.UID] = append(dependents[owner.UID], o)
		}
	}

	isReady := func(o Object) bool {
		return !o.IsEncrypted && !slices.ContainsFunc(o.Owners, func(owner Owner) bool { return awaited[owner.UID] })
	}
	stages := []func(Object) bool{
		func(o Object) bool { return (o.isNamespace() || o.isDefinition()) && isReady(o) },
		func(o Object) bool { return isReady(o) && len(dependents[o.UID]) == 0 },
		isReady,
		func(o Object) bool { return !o.IsEncrypted },
		func(Object) bool { return true },
	}

	isPlaced := map[string]bool{}
	for _, isDue := range stages {
		stack := filter.Keep(objects, isDue)
		slices.Reverse(stack)

		for len(stack) > 0 {
			o := stack[len(stack)-1]
			stack = stack[:len(stack)-1]
			if isPlaced[o.Key] {
				continue
			}

			ordered = append(ordered, o)
			isPlaced[o.Key] = true
			awaited[o.UID] = false
			awaited[o.Key] = false
			stack = append(stack, filter.Keep(dependents[o.UID], isReady)...)
		}
	}
	return ordered
}
