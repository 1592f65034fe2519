package decisionlog

import (
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/sttts/elastic-etcd/joiner"
)

// The sample is never rewritten. It combines optional keys that the records in internal/cli/testdata lack.
func TestSampleOfOptionalKeys(t *testing.T) {
	r, err := Read("testdata/optional-1.json")
	if err != nil {
		t.Fatal(err)
	}

	disk, member := r.Observation.Disk, r.Observation.Clusters[0].Members[0]
	unmounted := joiner.Unmounted{Dir: "/disk/etcd", Point: "/disk", File: "/record", HasUnit: true, Outdated: true}
	for key, read := range map[string]bool{
		"pid":              r.Policy.Restart.PID == 4711,
		"unmounted":        disk.Unmounted != nil && *disk.Unmounted == unmounted,
		"member_remote":    disk.MemberRemote,
		"old_entries":      disk.V2.OldEntries,
		"from_dns":         r.Observation.Discovery.FromDNS,
		"peer_port_closed": member.Health.PeerPortClosed,
		"connections":      maps.Equal(member.Connections, map[joiner.ID]bool{0x2b: true, 0x2c: false}),
	} {
		if !read {
			t.Errorf("the key %s is not read", key)
		}
	}
}

// The samples are never rewritten. Each has every input that a decision had in one release, with meaningless values.
func TestEveryStoredInputIsRead(t *testing.T) {
	type inputs struct{ Policy, Observation map[string]any }
	decode := func(text []byte, err error) (in inputs) {
		if err := errors.Join(err, json.Unmarshal(text, &in)); err != nil {
			t.Fatal(err)
		}
		return in
	}

	samples, _ := filepath.Glob("testdata/all-inputs-*.json")
	if len(samples) == 0 {
		t.Fatal("there is no sample")
	}
	for _, sample := range samples {
		r, err := Read(sample)
		if err != nil {
			t.Fatal(err)
		}

		// noproof repeats no_proof, and no rule depends on peer_verified.
		isUnused := func(key string, _ any) bool { return key == "noproof" || key == "peer_verified" }
		stored, read := decode(os.ReadFile(sample)), decode(json.Marshal(r))
		if diff := cmp.Diff(stored, read, cmpopts.IgnoreMapEntries(isUnused)); diff != "" {
			t.Errorf("%s (-stored +read):\n%s", sample, diff)
		}
	}
}
