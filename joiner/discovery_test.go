package joiner

import (
	"slices"
	"strings"
	"testing"
)

// Errors show a registration without its password.
func TestPeerHidesPasswords(t *testing.T) {
	for value, says := range map[string]string{
		"n1http://u:s3c/ret@h:1":               `"xxxxx@h:1" is not name=url`,
		"n1=http://u:s3cret@h:1":               `"xxxxx@h:1": expected scheme://host:port, and nothing after the port`,
		"n1=http://u:s3cret@h:1,n2=http://h:2": `"xxxxx@h:1,n2=http://h:2" has two names`,
	} {
		if _, err := (Entry{Value: value}).Peer(); err == nil || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "s3c") {
			t.Errorf("%s: got %v, want %s", value, err, says)
		}
	}
}

// The message about an unknown token shows a space at its end.
func TestUnknownTokenIsQuoted(t *testing.T) {
	o := Observation{Disk: Disk{State: DiskFresh}, Discovery: Discovery{Kind: KindV2, Token: token + " ", Missing: true}}
	if plan := Decide(Policy{}, o); plan.Reason != DiscoveryMissing || !strings.HasSuffix(plan.Text, ` does not know "http://disco/01234567... "`) {
		t.Errorf("got %+v", plan)
	}
}

// listBy returns the observation of host n, which has a list of hosts 1 to 3 and
// --initial-cluster-state=new.
func listBy(n int, record string, change ...func(*Observation)) Observation {
	o := beforeBootstrap(n, record, founder(1), founder(2), founder(3))
	o.Discovery.Kind, o.Discovery.Source = KindStatic, "-initial-cluster"
	o.Elapsed = window // without an answer
	for _, f := range change {
		f(&o)
	}
	return o
}

// late is the cluster that hosts 1 and 2 of the list bootstrapped without host 3.
func late(change ...func(*Cluster)) func(*Observation) {
	return func(o *Observation) {
		o.Clusters, o.EtcdVersion = []Cluster{cluster("healthy healthy unstarted", change...)}, Version{3, 6}
	}
}

// A message about a source names that source.
func TestSourceIsNamed(t *testing.T) {
	about := []Reason{InitialMemberNotListed, InitialMemberRecord, InitialMemberLostDisk, NameInUse, DiscoveryInvalid, InitialMembersMissing}
	for _, c := range startCases(t) {
		plan := Decide(c.policy, c.obs)
		isAboutCluster := plan.Reason == InitialMemberRecord && len(c.obs.Clusters) > 0
		if slices.Contains(about, plan.Reason) && !isAboutCluster && !strings.Contains(plan.Text, c.obs.Discovery.Source) {
			t.Errorf("%s: %q does not name %q", c.name, plan.Text, c.obs.Discovery.Source)
		}
	}
}
