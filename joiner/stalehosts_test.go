package joiner

import (
	"reflect"
	"testing"
)

func TestStatusOfStaleHosts(t *testing.T) {
	const (
		member = "host n1 size=3\ndata of=n1\nno-token\n"
		hosts  = "hint source=--hosts peer-urls=(http://10.0.0.1:2380, http://10.0.0.2:2380, http://10.0.0.3:2380)\n"
		twoNew = "cluster n1=healthy n4=healthy n5=healthy"
	)
	for name, c := range map[string]struct {
		scene string
		want  *StaleHosts
	}{
		"two are down":      {member + hosts + "cluster n1=healthy n2=dead n3=dead n4=healthy n5=healthy", nil},
		"one was replaced":  {member + hosts + "cluster n1=healthy n2=healthy n4=healthy", nil},
		"two were replaced": {member + hosts + twoNew, &StaleHosts{Listed: 3, Members: 1, Size: 3}},
		"only the first":    {member + "list n1 size=1 source=--hosts\n" + twoNew, &StaleHosts{Listed: 1, Members: 1, Size: 3}},
		"by other names":    {member + "hint source=--hosts peer-urls=(http://a:2380, http://b:2380, http://c:2380)\n" + twoNew + " named-at=2", nil},
		"and an endpoint":   {"host n1 size=3 endpoints\ndata of=n1\nno-token\n" + hosts + twoNew + " named-at=2", &StaleHosts{Listed: 3, Members: 1, Size: 3}},
		"beside a token":    {member + hosts + "token n1 n2 n3\n" + twoNew, nil},
		"beside a command":  {member + hosts + "hint source=-discovery-command\n" + twoNew, nil},
		"without a quorum":  {member + hosts + "answer n1 n1=healthy n4=dead n5=dead", nil},
	} {
		if s, found := StatusOf(readScene(t, c.scene)); !found || !reflect.DeepEqual(s.StaleHosts, c.want) {
			t.Errorf("%s: got %+v (found: %t), want %+v", name, s.StaleHosts, found, c.want)
		}
	}
}
