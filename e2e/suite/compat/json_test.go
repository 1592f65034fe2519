package compat

import (
	"cmp"
	"go/ast"
	"go/types"
	"maps"
	"reflect"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

// jsonKeys is the prefix in the name of a struct's group. The entries of such a group are key paths with the kind of
// their value, such as members[].name:string.
const jsonKeys = "JSON keys of "

// readersOfEtcd are the packages whose structs describe etcd's JSON rather than elastic-etcd's.
var readersOfEtcd = []string{module + "/internal/adapter/datadir", module + "/internal/adapter/etcdapi"}

// addJSON adds each struct that has JSON tags and is not part of another struct.
func (n names) addJSON(product []*packages.Package) {
	titles, parts := map[*types.Struct]string{}, map[*types.Struct]bool{}
	for _, p := range product {
		if !slices.Contains(readersOfEtcd, p.PkgPath) {
			maps.Copy(titles, taggedStructs(p))
		}
	}

	keys := map[*types.Struct][]string{}
	for s := range titles {
		keys[s] = (&jsonWalk{all: titles, parts: parts}).object("", s)
	}

	for s, title := range titles {
		if !parts[s] {
			n.add(jsonKeys+title, keys[s]...)
		}
	}
}

// taggedStructs returns the names of a package's structs. An anonymous struct is named after its enclosing function.
func taggedStructs(p *packages.Package) map[*types.Struct]string {
	titles := map[*types.Struct]string{}
	for _, file := range p.Syntax {
		ast.PreorderStack(file, nil, func(node ast.Node, stack []ast.Node) bool {
			if expr, isStruct := node.(*ast.StructType); isStruct {
				if s := p.TypesInfo.TypeOf(expr).(*types.Struct); strings.Contains(s.String(), `"json:`) {
					titles[s] = declaredIn(stack)
				}
			}
			return true
		})
	}

	for s, title := range titles {
		titles[s] = p.Name + "." + title
	}

	return titles
}

func declaredIn(stack []ast.Node) string {
	for _, node := range slices.Backward(stack) {
		switch node := node.(type) {
		case *ast.TypeSpec:
			return node.Name.Name
		case *ast.FuncDecl:
			return node.Name.Name
		}
	}
	return "var"
}

// jsonWalk finds keys as encoding/json does.
type jsonWalk struct {
	all    map[*types.Struct]string
	inside []*types.Struct        // a struct may contain itself
	parts  map[*types.Struct]bool // the structs that were found inside another struct
}

func (w *jsonWalk) object(prefix string, s *types.Struct) (keys []string) {
	if slices.Contains(w.inside, s) {
		return nil
	}

	w.parts[s] = w.parts[s] || len(w.inside) > 0
	w.inside = append(w.inside, s)
	defer func() { w.inside = w.inside[:len(w.inside)-1] }()
	for i := range s.NumFields() {
		f := s.Field(i)
		name, _, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ",")
		switch embedded, isStruct := pointee(f.Type()).Underlying().(*types.Struct); {
		case f.Embedded() && isStruct && name == "":
			keys = append(keys, w.object(prefix, embedded)...)
		case f.Exported() && name != "-":
			keys = append(keys, w.value(prefix+cmp.Or(name, f.Name()), pointee(f.Type()))...)
		}
	}

	return keys
}

func (w *jsonWalk) value(path string, t types.Type) []string {
	if marshal, _, _ := types.LookupFieldOrMethod(t, true, nil, "MarshalText"); marshal != nil {
		return []string{path + ":string"}
	}

	switch t := w.written(t).(type) {
	case *types.Struct:
		return w.object(path+".", t)
	case *types.Map:
		return w.value(path+".*", pointee(t.Elem()))
	case *types.Slice:
		return w.value(path+"[]", pointee(t.Elem()))
	case *types.Basic:
		if t.Info()&types.IsNumeric != 0 {
			return []string{path + ":number"}
		}
		return []string{path + ":" + t.Name()}
	}

	return []string{path}
}

// written returns the struct that the MarshalJSON of a type declares, or else the type itself.
func (w *jsonWalk) written(t types.Type) types.Type {
	method, _, _ := types.LookupFieldOrMethod(t, true, nil, "MarshalJSON")
	if marshal, has := method.(*types.Func); has && marshal.Scope() != nil {
		for s := range w.all {
			if marshal.Scope().Contains(s.Field(0).Pos()) {
				return s
			}
		}
	}
	return t.Underlying()
}

func pointee(t types.Type) types.Type {
	if p, isPointer := t.Underlying().(*types.Pointer); isPointer {
		return p.Elem()
	}
	return t
}

// successor returns the current keys of a struct. If the struct was moved, renamed or made part of another, it returns
// the keys of the object that lacks the fewest of the old keys.
func (n names) successor(group string, keys []string) []string {
	if now, stayed := n[group]; stayed {
		return now
	}

	var best []string
	for _, other := range slices.Sorted(maps.Keys(n)) {
		if !strings.HasPrefix(other, jsonKeys) {
			continue
		}
		for _, object := range objectsIn(n[other]) {
			if len(without(keys, object)) < len(without(keys, best)) {
				best = object
			}
		}
	}

	return best
}

// objectsIn returns the keys of an object, and of each object in it.
func objectsIn(keys []string) [][]string {
	inner := map[string][]string{}
	for _, key := range keys {
		if first, rest, nested := strings.Cut(key, "."); nested {
			inner[first] = append(inner[first], rest)
		}
	}
	all := [][]string{keys}
	for _, first := range slices.Sorted(maps.Keys(inner)) {
		all = append(all, objectsIn(inner[first])...)
	}
	return all
}
