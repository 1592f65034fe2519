package joiner

import (
	"fmt"
	"slices"
	"testing"
)

func TestRivals(t *testing.T) {
	const cluster, unrelated, defaultID = 0xa, 0xb, 0x8e9e05c52164694d
	peer := func(n int) string { return fmt.Sprintf("http://10.0.0.%d:2380", n) }
	client := func(n int) string { return fmt.Sprintf("http://10.0.0.%d:2379", n) }
	list := func(hosts ...int) (members []Member) {
		for _, n := range hosts {
			members = append(members, Member{ID: ID(n), Name: fmt.Sprint("n", n), PeerURLs: []string{peer(n)}, ClientURLs: []string{client(n)}})
		}
		return members
	}
	// restored is the member list after etcdutl snapshot restore without flags.
	restored := func(n int) []Member {
		members := list(n)
		members[0].ID, members[0].PeerURLs = defaultID, []string{"http://localhost:2380"}
		return members
	}
	claim := func(n int, id ID, members []Member) View {
		return View{From: client(n), ClusterID: id, Members: members, Claims: true}
	}
	sighting := func(n int, id ID, members []Member) Sighting {
		return Sighting{URL: peer(n), For: []string{peer(n)}, Cluster: id, Members: members}
	}
	// seen is the observation of the first of the members, which have a quorum.
	seen := func(members []Member, gone []ID, views []View, sightings ...Sighting) Observation {
		return Observation{
			Disk:     Disk{State: DiskData, ClusterID: cluster, MemberID: members[0].ID, Members: members, Gone: gone, Running: true},
			Clusters: []Cluster{{ID: cluster, Members: members}}, Views: views, Sightings: sightings,
		}
	}
	changed := func(o Observation, change func(*Observation)) Observation {
		change(&o)
		return o
	}

	old, left := list(2, 3, 1), []ID{2, 3}
	recovered := seen(list(1), left, []View{claim(2, cluster, old), claim(3, cluster, old)})
	for name, c := range map[string]struct {
		seen Observation
		want []string
	}{
		"one cluster": {seen(old, nil, []View{claim(1, cluster, old), claim(3, cluster, old)}), nil},
		"three were restored with the same IDs": {
			seen(restored(1), nil, nil, sighting(2, cluster, restored(2)), sighting(3, cluster, restored(3))), []string{peer(2), peer(3)},
		},
		"two were restored with their own addresses": {seen(list(1), nil, nil, sighting(2, unrelated, list(2))), []string{peer(2)}},
		"the old cluster, from the recovered host":   {recovered, []string{client(2), client(3)}},
		"the old cluster is the one that was found": {
			changed(recovered, func(o *Observation) {
				o.Clusters = []Cluster{{ID: cluster, Members: old}}
				o.Views = append([]View{claim(1, cluster, list(1))}, o.Views...)
			}),
			[]string{client(2), client(3)},
		},
		"the recovered host, from the old cluster": {
			seen(old, nil, []View{claim(1, cluster, list(1)), claim(3, cluster, old)}), []string{client(1)},
		},
		"both ports of a host answer": {
			seen(list(1), left, []View{claim(2, cluster, old), {From: peer(2), ClusterID: cluster, Members: old, Claims: true}}), []string{client(2)},
		},

		"a stranger claims the votes of this side": {
			seen(old, nil, []View{claim(1, cluster, old), claim(3, cluster, old), claim(7, cluster, list(1, 3, 7))}), nil,
		},
		"a stranger claims the votes of this side's witnesses": {
			changed(seen(old, nil, []View{claim(7, cluster, list(1, 3, 7, 8))}), func(o *Observation) {
				o.Clusters[0].Witnesses = Witnesses{{Member: 1}, {Member: 3}}
			}),
			nil,
		},
		"an unrelated cluster answers":                {seen(old, nil, []View{claim(7, unrelated, list(7, 8, 9))}), nil},
		"an unrelated cluster has an old address":     {seen(list(1), nil, nil, sighting(2, unrelated, list(2, 8, 9))), nil},
		"an old address leads to an unrelated member": {seen(list(1), nil, nil, sighting(2, unrelated, list(7))), nil},
		"a stale member without a quorum":             {seen(list(1), left, []View{{From: client(2), ClusterID: cluster, Members: old}}), nil},
		"an alias of this host":                       {seen(restored(1), nil, nil, sighting(9, cluster, restored(1))), nil},
		"the others are silent":                       {seen(list(1), nil, nil, Sighting{URL: peer(2), Unreached: true}), nil},
		"this side has no quorum":                     {changed(recovered, func(o *Observation) { o.Clusters = nil }), nil},
		"the recovered host is stopped":               {changed(recovered, func(o *Observation) { o.Disk.Running = false }), []string{client(2)}},
		"a member is stopped":                         {changed(seen(old, []ID{9}, nil), func(o *Observation) { o.Disk.Running = false }), nil},
		"a new cluster has an old address": {
			seen(list(1), nil, nil, OfListed([]Sighting{sighting(2, unrelated, list(2))}, []Member{{Name: "old", PeerURLs: []string{peer(2)}}})...), nil,
		},
	} {
		if got := c.seen.Rivals(); !slices.Equal(got, c.want) {
			t.Errorf("%s: Rivals() = %q, want %q", name, got, c.want)
		}
	}
}

func TestRivalsAcrossRestore(t *testing.T) {
	const (
		old      = "data of=n1 running\ncluster n1=healthy n2=healthy n3=healthy\n"
		restored = "data of=n4 cluster-id=c0ffee knows=n4 running restored %s\ncluster n4=healthy id=c0ffee\n"
		oldOnes  = "answer n1 n1=healthy n2=healthy n3=healthy"
	)
	first := []string{hostURL(1)}
	for name, c := range map[string]struct {
		scene string
		want  []string
	}{
		"from the old cluster":            {old + "recovered n4 restored=c0ffee claims", []string{clientURL(4)}},
		"the restored one has no quorum":  {old + "recovered n4 restored=c0ffee", nil},
		"its marker cannot be read":       {old + "recovered n4 restored=c0ffee claims unread=denied", nil},
		"from the restored cluster":       {fmt.Sprintf(restored, "former=ours") + oldOnes + " claims", first},
		"the marker has only the members": {fmt.Sprintf(restored, "barred=n2") + oldOnes + " claims", first},
		"the old one has no quorum":       {fmt.Sprintf(restored, "former=ours") + oldOnes, nil},
		"from a copy":                     {fmt.Sprintf(restored, "") + oldOnes + " claims", nil},
	} {
		if _, o := readScene(t, c.scene); !slices.Equal(o.Rivals(), c.want) {
			t.Errorf("%s: Rivals() = %q, want %q", name, o.Rivals(), c.want)
		}
	}
}
