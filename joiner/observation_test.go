package joiner

import (
	"encoding/json"
	"slices"
	"testing"
)

// TestClusterJSON: observations from earlier versions remain readable.
func TestClusterJSON(t *testing.T) {
	for text, want := range map[string]string{
		`{"id":"a","noproof":"refused"}`:                      "refused",
		`{"id":"a","no_proof":"refused"}`:                     "refused",
		`{"id":"a","no_proof":"refused","noproof":"earlier"}`: "refused",
		`{"id":"a"}`: "",
	} {
		var c Cluster
		if err := json.Unmarshal([]byte(text), &c); err != nil || c.ProgressUnknown != want || c.ID != 10 {
			t.Errorf("%s: %+v, %v", text, c, err)
		}
	}

	again, err := json.Marshal(Cluster{ProgressUnknown: "refused"})
	var c Cluster
	if err == nil {
		err = json.Unmarshal(again, &c)
	}

	if err != nil || c.ProgressUnknown != "refused" {
		t.Errorf("%s: %+v, %v", again, c, err)
	}
}

func TestGone(t *testing.T) {
	late := disco(founder(1), founder(2), founder(3), founder(4), Entry{"1", "garbage"}, founder(5))
	for _, c := range []struct {
		name string
		d    Discovery
		m    Member
		want []Entry
	}{
		{"one that joined later", late, member(5, "dead"), []Entry{founder(5)}},
		{"a founder", late, member(1, "dead"), nil},
		{"a stranger", late, member(6, "dead"), nil},
		{"founders only", disco(founder(1), founder(2), founder(3)), member(3, "dead"), nil},
		{"the service was down", Discovery{Kind: "v2", Error: "refused"}, member(3, "dead"), nil},
	} {
		if got := c.d.Gone(c.m); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}
