package scenario

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// LiarStage is a cluster with an attacker that knows the discovery token. The attacker therefore knows the
// cluster ID, and can register after the initial members.
type LiarStage struct {
	*Scenario
	Secure bool
	Hosts  []*cluster.Host
	Access []string // flags with the TLS files

	// Addresses of liars. The token leads to the first two. Only other liars lead to
	// the last one.
	Evil, EvilTLS, Second string

	// The state of the real cluster when it last had a quorum.
	Real   cluster.Membership
	Leader uint64
	Term   uint64 // only with etcd 3
}

// NewLiarStage creates the discovery service and the hosts. It starts no etcd and no liar.
func NewLiarStage(t *testing.T, lab *cluster.Lab, secure bool, size int, version string) *LiarStage {
	t.Helper()
	st := &LiarStage{Secure: secure}
	if secure {
		lab.Secure()
		st.Access = TLSFlags(lab.ClientCerts())
	}
	st.Scenario = NewIn(t, lab, size)
	st.Hosts = lab.Hosts(size, version)
	return st
}

// RecordState waits for a leader among the hosts, and updates Real, Leader and Term.
func (st *LiarStage) RecordState(hosts ...*cluster.Host) {
	st.Helper()
	leader := st.Lab.WaitLeader(hosts...)
	st.Real = leader.Membership()
	st.Leader = st.MemberID(leader)
	if strings.HasPrefix(leader.Version, "2.") {
		return
	}
	status, err := leader.Client().Status(st.Context(), leader.ClientURL())
	if err != nil {
		st.Fatal(err)
	}
	st.Term = status.RaftTerm
}

// MemberID returns the member ID of a host in the real cluster.
func (st *LiarStage) MemberID(h *cluster.Host) uint64 {
	st.Helper()
	return st.Member(h).ID
}

// Member returns the host's entry in Real. The test fails if there is none.
func (st *LiarStage) Member(h *cluster.Host) cluster.Member {
	st.Helper()
	m, listed := st.Real.Of(h)
	if !listed {
		st.Fatalf("%s is not a member", h.Name)
	}
	return m
}

// WantData checks that the data of a host was not moved.
func WantData(t *testing.T, dataDir string) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(dataDir, "member", "wal")); err != nil {
		t.Errorf("the data was moved: %v", err)
	}
	if archives, _ := filepath.Glob(dataDir + "/*removed-*"); len(archives) > 0 {
		t.Errorf("the data was archived: %q", archives)
	}
}
