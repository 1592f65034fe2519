package joiner

import (
	"strings"
	"testing"
)

// TestStatusWithMistypedList: the etcd of this host waits for initial members that never come, and the others have
// bootstrapped the cluster without it.
func TestStatusWithMistypedList(t *testing.T) {
	theirs := cluster("healthy healthy unstarted", named, func(c *Cluster) { c.ID = 7 })
	theirView := served(1, "healthy healthy unstarted")
	theirView.ClusterID, theirView.Named = 7, true
	seen := func(own string, clusters ...Cluster) Observation {
		o := hasData(3, clusters...)
		o.Discovery, o.Contacts, o.Views = Discovery{}, 3, []View{served(3, own)}
		if o.Views[0].Named = true; len(clusters) > 0 {
			o.Views = append([]View{theirView}, o.Views...)
		}
		return o
	}

	p := host(3)

	o := seen("unstarted unstarted unstarted", theirs)
	s, _ := StatusOf(p, o)
	if !s.Quorum || s.Cluster.ID != theirs.ID || s.Data != OwnForeign {
		t.Errorf("got cluster %s, quorum %v, data %s", s.Cluster.ID, s.Quorum, s.Data)
	}

	if why := ForeignData(p, o, s.Cluster); !strings.Contains(why.Text, "has not formed") || !strings.Contains(why.Hint, "setup again") {
		t.Errorf("got %+v", why)
	}

	if why := WhyNot(p, seen("unstarted unstarted unstarted")); !strings.Contains(why.Text, "has not formed") || strings.Contains(why.Hint, "recover") {
		t.Errorf("before the others run: %+v", why)
	}

	// A cluster that has served is still this host's, and it is the one that lacks a quorum.
	o = seen("dead dead healthy", theirs)
	if s, _ = StatusOf(p, o); s.Quorum || s.Data != OwnMember {
		t.Errorf("after it has served: quorum %v, data %s", s.Quorum, s.Data)
	}

	if why := WhyNot(p, o); !strings.Contains(why.Text, "cluster "+o.Disk.ClusterID.String()+" has no quorum") {
		t.Errorf("after it has served: %+v", why)
	}
}
