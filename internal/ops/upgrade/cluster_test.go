package upgrade

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
)

// The snapshot is skipped only if every member already runs the target version. Each row changes one fact of such a
// cluster.
func TestSnapshotIsPlannedUnlessAllAreUpgraded(t *testing.T) {
	ca, err := secret.New().CA()
	if err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		change func(*upgrading)
		saves  bool
	}{
		"all have arrived":          {func(*upgrading) {}, false},
		"another member is behind":  {func(u *upgrading) { u.runs(2, "3.7.1") }, true},
		"this host runs no package": {func(u *upgrading) { u.writeRecord(etcdbin.Record{}) }, true},
		"a later minor follows": {func(u *upgrading) {
			u.install("3.8", "3.8.0")
			u.run.Goal.Minor = minor(8)
		}, true},
	} {
		onHost(t, name, 3, func(u *upgrading) {
			var out strings.Builder
			u.Parts.Settings.SecretMode = settings.SecretIssues
			u.Parts.Settings.CAs = secret.CAs{ca}
			u.Parts.Settings.Certs = &membercerts.Host{Dir: membercerts.Dir(u.TempDir()), CAs: secret.CAs{ca}}
			u.Boot()
			u.runs(2, "3.7.3")
			u.Cluster.Version, u.run.DryRun, u.run.Printer.Out = minor(7), true, &out
			c.change(u)
			result, err := u.run.WholeCluster(u.Context())
			if err != nil || strings.Contains(out.String(), "Would save a snapshot") != c.saves || result.Changed != c.saves {
				u.Errorf("changed is %t: %v\n%s", result.Changed, err, &out)
			}

			if written, _ := u.Keys.List(u.Context(), rollout.Prefix); len(written) > 0 || u.Events() != "" {
				u.Errorf("the dry run has written %v, and done %q", written, u.Events())
			}
		})
	}
}
