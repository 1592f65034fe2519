package setup

import (
	"reflect"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
)

func TestWhichRunInherits(t *testing.T) {
	quota := clusterconf.Inheritance{Values: clusterconf.Values{clusterconf.Quota: "8000000000"}}
	for name, c := range map[string]struct {
		runs []Request
		want clusterconf.Inheritance
	}{
		"the first":                  {runs: []Request{{}}, want: quota},
		"a dry run":                  {runs: []Request{{DryRun: true}}},
		"a spare":                    {runs: []Request{{Standby: true}}, want: quota},
		"the image of a spare":       {runs: []Request{{Standby: true, NoBlock: true}}},
		"an image":                   {runs: []Request{{NoBlock: true}}},
		"an image that asks":         {runs: []Request{{NoBlock: true, Inherit: "yes"}}, want: quota},
		"before a restore":           {runs: []Request{{NoStart: true}}, want: clusterconf.Inheritance{Due: true}},
		"a second one keeps it":      {runs: []Request{{}, {}}, want: quota},
		"a second one adds nothing":  {runs: []Request{{Inherit: "no"}, {}}},
		"a second one that declines": {runs: []Request{{}, {Inherit: "no"}}},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.offered = quota

			for _, req := range c.runs {
				req.Flags = h.request().Flags
				req.Secret = h.secret
				_, err := h.run(req)
				h.must(err)
			}

			if got, err := statedir.ClusterSettingsOf(h.root, etcdUnit).Inherited(); !reflect.DeepEqual(got, c.want) {
				t.Errorf("inheritance = %+v (%v), want %+v", got, err, c.want)
			}
		})
	}
}

func joinMembersWithV2(h *testHost, r *Request) {
	h.offered.Listeners.V2 = true
	r.New = false
}
