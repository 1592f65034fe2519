package upgrade

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/joiner"
)

// etcd 3.3 serves the v2 API by default, and 3.4 does not.
func TestCheckByHandFrom33(t *testing.T) {
	const endsV2 = "no longer serves the v2 API"
	patroni := joiner.V2Data{At: "http://10.0.0.1:2379", Keys: []string{"/service"}}
	for name, c := range map[string]struct {
		to, setting string
		v2          joiner.V2Data
		code        int
		says, omits string
	}{
		"keys of the v2 API":  {"3.4.34", "ETCD_NAME=n1", patroni, 78, endsV2, "may be replaced"},
		"users of the v2 API": {"3.4.34", "ETCD_NAME=n1", joiner.V2Data{Auth: true}, 78, endsV2, "may be replaced"},
		"the v2 API is kept":  {"3.4.34", "ETCD_ENABLE_V2=true", patroni, 0, "may be replaced", endsV2},
		"the v2 API is idle":  {"3.4.34", "ETCD_NAME=n1", joiner.V2Data{At: patroni.At}, 0, endsV2, "change the settings"},
		"a patch release":     {"3.3.27", "ETCD_NAME=n1", patroni, 0, "may be replaced", endsV2},
		"two minor versions":  {"3.5.37", "ETCD_NAME=n1", patroni, 78, "cannot upgrade it", "to 3.4 first"},
	} {
		onHost(t, name, 3, func(u *upgrading) {
			u.Cluster.Version, u.Cluster.V2 = joiner.Version{Major: 3, Minor: 3}, c.v2
			for i := range u.Cluster.Members {
				m := &u.Cluster.Members[i]
				m.Version, m.Details.Version, m.Details.StorageVersion = u.Cluster.Version, "3.3.25", joiner.Version{}
			}
			u.Parts.Settings.Etcd.Version = releases(u.T, c.to)[0]
			u.Parts.Settings.EtcdConf = etcdconf.OfEnviron([]string{c.setting})

			plan, err := CheckByHand(u.Context(), u.Host, u.Unit, nil)
			u.must(err)
			got := plan.Text + "\n" + plan.Hint
			hasTexts := strings.Contains(got, c.says) && strings.Contains(got, "docs/move.md")
			if plan.Exit != c.code || !hasTexts || strings.Contains(got, c.omits) {
				u.Errorf("got status %d and %q, want %d with %q and docs/move.md, and without %q",
					plan.Exit, got, c.code, c.says, c.omits)
			}
		})
	}
}

// The advice for a cluster without a secret, to add one or to upgrade host by host, would fail on 3.3.
func TestUpgradeOf33WithoutASecret(t *testing.T) {
	onHost(t, "3.3", 3, func(u *upgrading) {
		u.Cluster.Version = joiner.Version{Major: 3, Minor: 3}
		_, err := u.run.WholeCluster(u.Context())
		u.want(untouched(78, "docs/move.md"), err)
	})
}
