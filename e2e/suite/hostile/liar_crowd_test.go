package hostile

import (
	"fmt"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestLiarCrowds runs a liar that answers as a different cluster on each of its ports, and names hundreds of other
// addresses. A new host must still join the real members, and query them in each observation.
//
// Querying hundreds of addresses needs a large share of a CPU. With less, the answers of the real members would be read
// only after their timeout.
func TestLiarCrowds(t *testing.T) {
	slots.Parallel(t)
	for name, secure := range security {
		t.Run(name, func(t *testing.T) {
			slots.Parallel(t)
			st := newStage(t, cluster.New(t), secure, 3, "3.6")
			of := crowd(st)
			for _, s := range of.more {
				register(st, s.Members[0].Name, s.Members[0].PeerURLs[0])
			}
			fresh := st.Lab.Host("3.6")
			joins(st, fresh, of, "-cluster-size=5", "-timeout=90s")
			st.Lab.WaitHealthy(4, append(st.Hosts, fresh)...)
		})
	}
}

// crowd returns a liar on several ports. The first port claims to be in the real
// cluster.
func crowd(st *scenario.LiarStage) (of lie) {
	st.Helper()
	const ports, named = 6, 90
	for i := range ports {
		self := evil(st.Evil)
		self.Name = fmt.Sprint("evil-", i)
		self.PeerURLs[0], self.ClientURLs[0] = fmt.Sprintf("http://%s:%d", st.Evil, 2380+i*higherPorts), fmt.Sprintf("http://%s:%d", st.Evil, 2379+i*higherPorts)
		members := []cluster.Member{self}
		for k := range named {
			url := fmt.Sprintf("http://127.0.0.1:%d", 1000+i*named+k)
			members = append(members, cluster.Member{ID: uint64(0x1000 + k), Name: url, PeerURLs: []string{url}, ClientURLs: []string{url}, Learner: true})
		}
		s := leads(st, self, members...)
		if i == 0 {
			of = lie{name: "a crowd", story: s}
			continue
		}
		s.Cluster = uint64(i)
		of.more = append(of.more, s)
	}

	return of
}
