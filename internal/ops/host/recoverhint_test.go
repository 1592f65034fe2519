package host

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestStatusPrintsRecoverCommand(t *testing.T) {
	urls := []string{"https://db:2379"}
	for _, c := range []struct {
		third joiner.Member
		lost  string
	}{
		{joiner.Member{ID: 3, Name: "n3"}, "n2,n3"},
		{joiner.Member{ID: 3, Name: "n2"}, "2,3"},
		{joiner.Member{ID: 3, Name: "a b"}, "3,n2"},
		{joiner.Member{ID: 3}, "3,n2"},
		{joiner.Member{ID: 3, Name: "n3", Health: joiner.Health{Reached: urls[0]}}, ""},
	} {
		members := []joiner.Member{{ID: 1, Name: "n1", ClientURLs: urls}, {ID: 2, Name: "n2"}, c.third}
		o := joiner.Observation{Contacts: 3, Views: []joiner.View{{From: urls[0], ClusterID: 0xc1, Members: members}},
			Disk: joiner.Disk{State: joiner.DiskData, ClusterID: 0xc1, MemberID: 1, Members: members, Running: true}}
		s, _ := joiner.StatusOf(joiner.Policy{}, o)
		text := StatusExit(joiner.Policy{}, o, s, nil).Error()
		if _, lost, _ := strings.Cut(text, "elastic-etcd recover --lost="); lost != c.lost {
			t.Errorf("want %q: %s", c.lost, text)
		}
	}
}
