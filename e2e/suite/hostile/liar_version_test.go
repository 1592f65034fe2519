package hostile

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestLiarBeforeClusterVersion covers a cluster that has no cluster version yet, because one of its initial members has
// never run. elastic-etcd then relies on the versions of the individual members. A liar at the address of the missing
// member claims to run a version that this host's etcd would crash. The host must still resume.
func TestLiarBeforeClusterVersion(t *testing.T) {
	slots.Parallel(t)
	st := scenario.NewLiarStage(t, cluster.New(t), false, 5, "3.6")
	var runs []*cluster.Running
	for _, h := range st.Hosts {
		runs = append(runs, st.Start(h))
	}

	var configs []string
	for _, run := range runs {
		r := run.Wait()
		st.Want(r, 0, scenario.BootstrapReasons)
		configs = append(configs, r.Stdout)
	}

	h, missing := st.Hosts[0], st.Hosts[4]
	for i, initial := range st.Hosts[:4] {
		initial.StartWith(configs[i])
	}

	finishBootstrap(st, st.Hosts[:4]...)
	st.WaitVersion(h, "3.0")
	h.Stop()
	st.RecordState(st.Hosts[1:4]...)
	self := st.Member(missing)
	self.ClientURLs = []string{missing.ClientURL()}
	for _, version := range []string{"2.3.8", "3.4.34"} {
		old := leads(st, self, self)
		old.Version = version
		resumesBeside(st, h, missing.Addr, []lie{{name: version, story: old}}, "resume-member")
	}
}
