package e2e

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
)

// TestLiarBeforeClusterVersion: a cluster has no version until all its founders have run, so the
// versions of its members count. A liar at the address of the founder that is missing claims one
// that this host's etcd would crash.
func TestLiarBeforeClusterVersion(t *testing.T) {
	t.Parallel()
	st := emptyStage(t, cluster.New(t), false, 5, "3.6")
	var runs []*cluster.Running
	for _, h := range st.hosts {
		runs = append(runs, st.start(h))
	}
	var configs []string
	for _, run := range runs {
		r := run.Wait()
		st.want(r, 0, founding)
		configs = append(configs, r.Stdout)
	}
	h, missing := st.hosts[0], st.hosts[4]
	for i, founder := range st.hosts[:4] {
		founder.StartWith(configs[i])
	}
	st.founded(st.hosts[:4]...)
	st.waitVersion(h, "3.0")
	h.Stop()
	st.see(st.hosts[1:4]...)
	self := st.member(missing)
	self.ClientURLs = []string{missing.ClientURL()}
	for _, version := range []string{"2.3.8", "3.4.34"} {
		old := st.leads(self, self)
		old.Version = version
		st.resumesBeside(h, missing.Addr, []lie{{name: version, story: old}}, "resume-member")
	}
}
