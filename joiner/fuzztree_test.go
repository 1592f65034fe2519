package joiner

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// FuzzChangedObservation is FuzzObservation with the observations of the cases. It
// removes, moves or replaces parts of them, as random bytes are rarely valid JSON.
func FuzzChangedObservation(f *testing.F) {
	cases := allCases(f)
	for i := range cases {
		if sampled(i) {
			f.Add(uint16(i), []byte{byte(i), 7 * byte(i), 3 * byte(i), 11 * byte(i), byte(i), 0, 5 * byte(i), 1, 2, 3, 4, byte(i)})
		}
	}

	f.Fuzz(func(t *testing.T, which uint16, program []byte) {
		c := cases[int(which)%len(cases)]
		var tree any
		if err := json.Unmarshal(printed(t, replay{c.policy, c.obs}), &tree); err != nil {
			t.Fatal(err)
		}
		for part := range slices.Chunk(program[:min(len(program), 100)], 5) {
			if len(part) == 5 {
				change(tree, part)
			}
		}
		checkReplay(t, printed(t, tree))
	})
}

// odd lists unusual values of each JSON type. A value of the wrong type would make the
// whole input invalid.
var odd = map[string][]any{
	"string": {"", "0", "1", "ffffffffffffffff", "http://10.0.0.1:2380", "http://h:1,evil=http://h:2", "n1", "n4", "\x1b[2J\n", "new", "data", "fresh", "damaged", "v2", "static", "srv", "replace", "prune", "add", "join", "promote", "leave", "repair", "corrupt",
		"0s", "-1s", "2562047h47m16.854775807s", "-2562047h47m16.854775808s", strings.Repeat("x", 300)},
	"number": {0, 1, -1, 3, 99, 1 << 31, 1<<63 - 1},
	"bool":   {true, false},
	"list":   {[]any{}, nil},
	"object": {map[string]any{}, nil},
	"null":   {nil, map[string]any{}, []any{}, "1s", 1},
}

// place is a node of a tree with a function that replaces it.
type place struct {
	node any
	put  func(any)
}

// places returns all nodes below a tree in a fixed order.
func places(tree any) []place {
	var all []place
	switch n := tree.(type) {
	case map[string]any:
		for _, k := range slices.Sorted(maps.Keys(n)) {
			all = append(append(all, place{n[k], func(v any) { n[k] = v }}), places(n[k])...)
		}
	case []any:
		for i := range n {
			all = append(append(all, place{n[i], func(v any) { n[i] = v }}), places(n[i])...)
		}
	}
	return all
}

// change replaces one node by an odd value or by a copy of another node of the same
// type. It also extends or reverses a list.
func change(tree any, program []byte) {
	all := places(tree)
	if len(all) == 0 {
		return
	}

	at := all[(int(program[0])<<8|int(program[1]))%len(all)]
	same := filter.Keep(all, func(p place) bool { return kindOf(p.node) == kindOf(at.node) })
	other := same[(int(program[2])<<8|int(program[3]))%len(same)].node
	list, isList := at.node.([]any)
	switch op := program[4] % 4; {
	case op == 0:
		values := odd[kindOf(at.node)]
		at.put(values[int(program[4]/4)%len(values)])
	case op == 1 && isList:
		others, _ := other.([]any)
		at.put(clone(slices.Concat(list, list[:min(len(list), 1)], others[:min(len(others), 4)])))
	case op == 2 && isList:
		turned := slices.Clone(list)
		slices.Reverse(turned)
		at.put(turned)
	default:
		at.put(clone(other))
	}
}

func kindOf(node any) string {
	switch node.(type) {
	case string:
		return "string"
	case float64, int:
		return "number"
	case bool:
		return "bool"
	case []any:
		return "list"
	case map[string]any:
		return "object"
	}

	return "null"
}

// clone copies a tree, so that no tree contains itself.
func clone(node any) any {
	switch n := node.(type) {
	case map[string]any:
		c := map[string]any{}
		for k, v := range n {
			c[k] = clone(v)
		}
		return c
	case []any:
		c := make([]any, len(n))
		for i, v := range n {
			c[i] = clone(v)
		}
		return c
	}

	return node
}
