package joiner

import (
	"fmt"
	"strings"
	"testing"
)

func TestStatusOfRenumberedHosts(t *testing.T) {
	for name, c := range map[string]struct {
		own                        string
		answering                  []string
		othersRefuse               bool
		blamesMove, offersRecovery bool
	}{
		"all have moved":                {own: "10.8.0.1", answering: []string{"10.8.0.1", "10.8.0.2"}, blamesMove: true},
		"the others have moved":         {own: "10.7.0.1", answering: []string{"10.8.0.2", "10.8.0.3"}, blamesMove: true},
		"only this host is found":       {own: "10.8.0.1", answering: []string{"10.8.0.1"}, blamesMove: true, offersRecovery: true},
		"no etcd runs":                  {own: "10.8.0.1", blamesMove: true, offersRecovery: true},
		"the others are stopped":        {own: "10.8.0.1", answering: []string{"10.8.0.1"}, othersRefuse: true, offersRecovery: true},
		"this host has other addresses": {own: "10.7.0.1", answering: []string{"127.0.0.1", "10.9.0.1"}, offersRecovery: true},
	} {
		t.Run(name, func(t *testing.T) {
			p := Policy{PeerURLs: []string{"http://" + c.own + ":2380"}}
			var members []Member
			for id := ID(1); id <= 3; id++ {
				urls := []string{fmt.Sprintf("http://10.7.0.%d:2380", id)}
				members = append(members, Member{ID: id, PeerURLs: urls, ClientURLs: urls, Health: Health{Refused: c.othersRefuse}})
			}

			members[0].Health = Health{Reached: p.PeerURLs[0]}
			o := Observation{Contacts: 3, Disk: Disk{State: DiskData, ClusterID: 0xc1, MemberID: 1, Members: members, Running: true}}
			for _, host := range c.answering {
				o.Views = append(o.Views, View{From: "http://" + host + ":2380", ClusterID: 0xc1, Members: members})
			}

			s, _ := StatusOf(p, o)
			why, _ := WhyNoStatus(p, o, s)

			if got := strings.Contains(why.Text, "old addresses"); got != c.blamesMove {
				t.Errorf("%q blames the move = %t, want %t", why.Text, got, c.blamesMove)
			}

			if got := strings.Contains(why.Hint, "recover --lost"); got != c.offersRecovery {
				t.Errorf("%q offers a recovery = %t, want %t", why.Hint, got, c.offersRecovery)
			}
		})
	}
}
