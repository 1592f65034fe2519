package setup

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/joiner"
)

// attachDisk gives a new host the data of a member, and returns the origin that a start with this secret would record.
func (h *testHost) attachDisk() datadir.Origin {
	h.runsOn(memberData, "inactive")
	disk, err := datadir.Read(h.root+dataDir, "")
	h.must(err)
	return datadir.Origin{Cluster: disk.ClusterID, Secrets: h.secret.IDs()}
}

func TestDataFromAnEarlierSystem(t *testing.T) {
	otherToken := joiner.Discovery{Kind: joiner.KindV2, Token: "http://service/token", Size: 3}
	for name, c := range map[string]struct {
		change  func(h *testHost, o *datadir.Origin)
		refusal string
	}{
		"of this cluster":         {func(*testHost, *datadir.Origin) {}, ""},
		"started by the package":  {func(h *testHost, _ *datadir.Origin) { h.runsOn(memberData, "activating") }, ""},
		"with another secret":     {func(h *testHost, o *datadir.Origin) { o.Secrets = newSecret(h.T).IDs() }, "uses the secret"},
		"copied over other data":  {func(_ *testHost, o *datadir.Origin) { o.Cluster++ }, "uses the secret"},
		"of another token's host": {func(h *testHost, _ *datadir.Origin) { h.seen.Discovery = otherToken }, "belong to another"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			origin := h.attachDisk()
			c.change(h, &origin)
			h.must(datadir.RecordOrigin(h.root+dataDir, origin))
			if c.refusal != "" {
				_, err := h.leavesNoTrace(h.request())
				h.wantError(err, joiner.ExitNeedsHuman, c.refusal)
				return
			}
			h.setUp(h.request(), KeepData, InstallSecret, Write, ScheduleSnapshots, Enable, Enable, Start, Start)
		})
	}
}
