package joiner

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/cockroachdb/datadriven"
)

// set assigns values to fields, which are identified by their JSON names.
func (s *scene) set(in any, a ...datadriven.CmdArg) {
	for _, arg := range a {
		f, found := field(in, arg.Key)
		if !found {
			s.fail(fmt.Sprintf("%T has no %s", in, arg.Key))
		}
		f.SetZero()
		if v, is := f.Addr().Interface().(*V2Data); is {
			*v = readV2(arg.Vals)
			continue
		}
		fits := func(text string) bool { return json.Unmarshal([]byte(text), f.Addr().Interface()) == nil }
		if !isZero(arg.Vals) && !slices.ContainsFunc(s.readings(arg.Vals), fits) {
			s.fail("what is " + arg.String() + "?")
		}
	}
}

// isZero reports whether a value means "empty".
func isZero(vals []string) bool { return len(vals) == 1 && (vals[0] == "none" || vals[0] == "unknown") }

func field(in any, name string) (reflect.Value, bool) {
	v := reflect.ValueOf(in).Elem()
	for _, f := range reflect.VisibleFields(v.Type()) {
		tag, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if tag != "" && strings.ReplaceAll(tag, "_", "-") == name {
			return v.FieldByIndex(f.Index), true
		}
	}
	return reflect.Value{}, false
}

// readings returns the possible JSON interpretations of a value: true, a string, a number, a version, the ID of a
// host's member, or a list of strings or IDs.
func (s *scene) readings(vals []string) []string {
	if len(vals) == 0 {
		return []string{"true"}
	}
	text, ids := strings.Join(vals, ", "), make([]string, len(vals))
	for i, v := range vals {
		ids[i] = idOf(v)
	}
	major, minor, _ := strings.Cut(text, ".")
	inJSON := func(v any) string { return string(printed(s.t, v)) }
	return []string{inJSON(text), text, `{"major":` + major + `,"minor":` + minor + `}`, inJSON(ids[0]), inJSON(vals), inJSON(ids)}
}

// idOf is the ID that a name stands for: n3 for the member of that host, ours for the
// cluster of the token.
func idOf(name string) string {
	if n, found := number(name); found {
		return initialMemberID(n).String()
	}
	if name == "ours" {
		return clusterID.String()
	}
	return name
}

// readV2 reads the v2 API content, as in v2=(keys logged).
func readV2(vals []string) V2Data {
	has := func(word string) bool { return slices.Contains(strings.Fields(strings.Join(vals, " ")), word) }
	v := V2Data{Auth: has("auth"), Saved: has("saved"), Logged: has("logged"), OldEntries: has("old-entries")}
	if has("keys") {
		v.Keys = []string{"/service"}
	}
	if has("many") {
		v.Keys = strings.Fields("/a /b /c /d /e /f")
	}
	if has("at") {
		v.At = clientURL(1)
	}
	return v
}
