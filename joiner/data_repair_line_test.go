package joiner

import "testing"

func TestRepairAppliesOnlyToItsMembers(t *testing.T) {
	repaired := &BootstrapRecord{MemberID: 3, Spent: true}
	for name, c := range map[string]struct {
		disk                 Disk
		members              []ID
		applies, hasReplaced bool
	}{
		"no limit":               {disk: Disk{MemberID: 2}, applies: true},
		"its own host":           {disk: Disk{MemberID: 3}, members: []ID{3}, applies: true},
		"another host":           {disk: Disk{MemberID: 2}, members: []ID{3}},
		"a line for no data":     {disk: Disk{MemberID: 2, Record: &BootstrapRecord{}}, members: []ID{0}},
		"an interrupted repair":  {disk: Disk{Record: repaired}, members: []ID{3}, applies: true},
		"after it has succeeded": {disk: Disk{MemberID: 4, Record: repaired}, members: []ID{3}, hasReplaced: true},
	} {
		if applies, has := c.disk.MayBeOf(c.members), c.disk.HasReplaced(c.members); applies != c.applies || has != c.hasReplaced {
			t.Errorf("%s: MayBeOf() = %t, HasReplaced() = %t; want %t, %t", name, applies, has, c.applies, c.hasReplaced)
		}
	}
}
