package server

import "testing"

func TestConflicts(t *testing.T) {
	initialMembers := Directory{Size: 3, Entries: []Entry{{Value: "a=http://a:1,a=http://a:2"}, {Value: "garbage"}}}
	for _, c := range []struct {
		value string
		dir   Directory
		want  bool
	}{
		{"b=http://b:1", initialMembers, false},
		{"a=http://b:1", initialMembers, true},
		{"b=http://a:2", initialMembers, true},
		{"b=http://b:1,b=http://a:1", initialMembers, true},
		{"b=http://A:2", initialMembers, true},
		{"b=http://[0:0::1]:2", Directory{Size: 2, Entries: []Entry{{Value: "a=http://[::1]:2"}}}, true},
		{"garbage", initialMembers, false},
		{"a=http://b:1", Directory{Size: 2, Entries: initialMembers.Entries}, false},
	} {
		if got := c.dir.conflicts(c.value); got != c.want {
			t.Errorf("%q beside %d of %d: %v, want %v", c.value, len(c.dir.Entries), c.dir.Size, got, c.want)
		}
	}
}
