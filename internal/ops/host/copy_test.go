package host

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestWhereAnOriginalMayRun(t *testing.T) {
	const here, there, localhost = "http://here:1", "http://there:1", "http://localhost:1"
	for name, c := range map[string]struct {
		peers, client string
		running       bool
		want          string
	}{
		"a clone":                         {there, localhost, false, there},
		"the original behind a balancer":  {here, there, false, ""},
		"one of two addresses floats":     {here + " " + there, there, false, ""},
		"a single member without a peer":  {localhost, there, false, there},
		"a member that runs behind a NAT": {there, there, true, ""},
	} {
		own := joiner.Member{ID: 1, PeerURLs: strings.Fields(c.peers), ClientURLs: []string{c.client}}
		d := joiner.Disk{State: joiner.DiskData, MemberID: 1, Members: []joiner.Member{own}, Running: c.running}

		got := ""
		if m, found := memberElsewhere(d, func(url string) bool { return url == there }); found {
			got = strings.Join(slices.Concat(m.PeerURLs, m.ClientURLs), " ")
		}
		if got != c.want {
			t.Errorf("%s: asks %q, want %q", name, got, c.want)
		}
	}
}

// distantOriginal answers after a second.
type distantOriginal struct{ Probes }

func (distantOriginal) Locate(ctx context.Context, _ joiner.ID, m joiner.Member) string {
	select {
	case <-ctx.Done():
		return ""
	case <-time.After(time.Second):
		return m.PeerURLs[0]
	}
}

func TestOriginalIsAwaitedUnlessTheLeaderHasLostIt(t *testing.T) {
	const url = "http://203.0.113.77:2380"
	down := joiner.Member{ID: 1, PeerURLs: []string{url}}
	following := down
	following.Health.Following = true
	lagging := down
	lagging.Health.Reached = url

	for name, c := range map[string]struct {
		cluster joiner.Cluster
		want    string
	}{
		"no quorum":   {joiner.Cluster{ID: 8}, url},
		"it follows":  {joiner.Cluster{ID: 7, Members: []joiner.Member{following}}, url},
		"it lags":     {joiner.Cluster{ID: 7, Members: []joiner.Member{lagging}}, url},
		"no progress": {joiner.Cluster{ID: 7, Members: []joiner.Member{down}, ProgressUnknown: "denied"}, url},
		"it is down":  {joiner.Cluster{ID: 7, Members: []joiner.Member{down}}, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			o := joiner.Observation{Clusters: []joiner.Cluster{c.cluster}}
			o.Disk = joiner.Disk{State: joiner.DiskData, ClusterID: 7, MemberID: 1, Members: []joiner.Member{down}}

			searchOriginal(t.Context(), distantOriginal{}, o.Disk).addTo(&o, joiner.Policy{})
			if o.Disk.OriginalAt != c.want {
				t.Errorf("%s: the original is at %q, want %q", name, o.Disk.OriginalAt, c.want)
			}
			if want := c.want != ""; o.Disk.MemberRemote != want {
				t.Errorf("%s: the member is remote: %t, want %t", name, o.Disk.MemberRemote, want)
			}
		})
	}
}

func TestOnAnotherMachine(t *testing.T) {
	for url, want := range map[string]bool{"http://203.0.113.77:2380": true, "http://127.1.2.3:2380": false, "%": false} {
		if got := onAnotherMachine(t.Context(), url); got != want {
			t.Errorf("%s: got %t, want %t", url, got, want)
		}
	}
}
