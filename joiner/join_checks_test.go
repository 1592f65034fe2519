package joiner

import "testing"

func TestPeersOfHostWithData(t *testing.T) {
	p, o := readScene(t, "host n1\ndata of=n1\ncluster n1=healthy n2=healthy n3=dead")
	if got := o.Peers(p); len(got) != 1 || got[0].Name != "n2" {
		t.Errorf("got %+v, want only n2", got)
	}
}

func TestNoPeersWithoutCluster(t *testing.T) {
	p, o := readScene(t, "host n4\nno-token")
	if got := o.Peers(p); len(got) > 0 {
		t.Errorf("got %+v", got)
	}
}

// TestStatusByOwnEtcd: no source leads to the cluster, but it has a member at this host's peer URL.
func TestStatusByOwnEtcd(t *testing.T) {
	p, o := readScene(t, "host n1\nno-token\ncluster n1=healthy n2=healthy n3=healthy")
	p.Announces, o.Clusters[0].Named = true, false
	if s, _ := StatusOf(p, o); s.Quorum {
		t.Error("an empty data dir shows that this etcd is not the host's, but its cluster is shown")
	}
	o.Disk.Unread = "permission denied"
	if s, _ := StatusOf(p, o); !s.Quorum || s.Self != initialMemberID(1) {
		t.Errorf("with an unread data dir: %+v", s)
	}
}

// TestBlocksRejoin: a member that resumes anyway learns why it could not join again.
func TestBlocksRejoin(t *testing.T) {
	p, o := readScene(t, "host n1\ndata of=n1 running\ncluster n1=healthy n2=healthy n3=healthy")
	if plan, blocked := BlocksRejoin(p, o, o.Clusters[0]); blocked {
		t.Errorf("a host without faults is blocked: %s", plan.Text)
	}
	o.Preflight = Preflight{Undeliverable: "docker passes no variable", UndeliverableForGood: true}
	if plan, blocked := BlocksRejoin(p, o, o.Clusters[0]); !blocked || plan.Reason != AnswerUndeliverable {
		t.Errorf("%v, %+v", blocked, plan)
	}
}

func TestShortDiskDoesNotBlockRejoin(t *testing.T) {
	p, o := readScene(t, "host n1\ndata of=n1 running short=(2 MB are free)\ncluster n1=healthy n2=healthy n3=healthy")
	if plan, blocked := BlocksRejoin(p, o, o.Clusters[0]); blocked {
		t.Errorf("the lost data would make room, but: %s", plan.Text)
	}
}

// TestSizeToJoin: neither a follower nor a stranger decides how much room this host needs.
func TestSizeToJoin(t *testing.T) {
	_, o := readScene(t, "host n4\ncluster n1=(healthy db-size=5000) n2=(healthy db-size=9000000) n3=healthy")
	o.Clusters[0].Leader = initialMemberID(1)
	stranger := Cluster{ID: 7, Leader: 8, Members: []Member{{ID: 8, Details: Details{DBSize: 1 << 50}}}}
	o.Clusters = append([]Cluster{stranger}, o.Clusters...)
	if got := o.SizeToJoin(); got != 5000 {
		t.Errorf("got %d bytes, want the 5000 of the leader", got)
	}
}
