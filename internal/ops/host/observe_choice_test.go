package host

import (
	"context"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestChoiceAfterMissedCluster(t *testing.T) {
	own, packaged := joiner.Version{Major: 3, Minor: 5}, joiner.Version{Major: 3, Minor: 6}
	selected := packaged
	choose := func(_ context.Context, o joiner.Observation) bool {
		before := selected
		selected = own
		if len(o.Clusters) > 0 {
			selected = o.Clusters[0].Version
		}
		return selected != before
	}

	observe := func(context.Context) (joiner.Observation, error) {
		return joiner.Observation{EtcdVersion: selected, Clusters: []joiner.Cluster{{Version: packaged}}}, nil
	}

	missed := joiner.Observation{EtcdVersion: packaged}
	o, err := settleChoice(t.Context(), missed, choose, observe)
	if err != nil {
		t.Fatal(err)
	}

	if o.EtcdVersion != packaged {
		t.Errorf("the decision gets etcd %s, want the cluster's version %s", o.EtcdVersion, packaged)
	}
}
