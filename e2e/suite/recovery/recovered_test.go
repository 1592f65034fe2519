package recovery

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestLeftBehind recovers one of three members alone. The other two form a quorum of their old member list, so neither
// may start with its old data. Without TLS they stay down until a repair.
func TestLeftBehind(t *testing.T) {
	slots.Parallel(t)
	st := scenario.NewLiarStage(t, cluster.New(t), false, 3, "3.6")
	recoverFirst(st)
	left := st.Hosts[1:]
	for _, run := range startRuns(st, left) {
		st.Want(run.Wait(), 78, "recovered-without-us")
	}

	scenario.WantData(t, left[0].DataDir)
	scenario.WantData(t, left[1].DataDir)
	st.WantExit(st.Repair(left[0], "--yes"), 0, "repair-done")
	st.Boot("join-listed", left[0])
	st.WantPromoted(st.Promote(left[0]))
	st.Lab.WaitHealthy(2, st.Hosts[:2]...)
	st.WantKey(left[0], "recovered")
	st.Want(st.Elastic(left[1]), 78, "recovered-without-us") // its data lists only one of the two members
	st.Want(st.Elastic(left[1], "-discovery="), 78, "recovered-without-us")
	st.Hosts[0].EnableAuth()
	named := "-endpoints=" + st.Hosts[0].ClientURL() // so that elastic-etcd sends the password there
	st.WantWait(st.Start(left[1], append(scenario.LoginFlags(t, cluster.Reader), named)...), "recovery-unclear")
	st.Want(st.Elastic(left[1], append(scenario.LoginFlags(t, cluster.Root), named)...), 78, "recovered-without-us")
}

// TestLeftBehindUnnamed uses a recovery marker that names neither of the two old hosts, as if they had joined after the
// survivor's last log entry. They must stay down anyway.
func TestLeftBehindUnnamed(t *testing.T) {
	slots.Parallel(t)
	st := scenario.NewLiarStage(t, cluster.New(t), false, 3, "3.5")
	marker := forceFirst(st)
	marker.Barred = []joiner.ID{7, 8}
	putRecoveryMarker(st, st.Hosts[0], marker)
	for _, run := range startRuns(st, st.Hosts[1:]) {
		st.Want(run.Wait(), 78, "recovered-without-us")
	}
}

// TestLeftBehindLocked enables auth on the recovered cluster. The two old hosts cannot log in, so they wait.
func TestLeftBehindLocked(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"3.5", "3.7"} {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			st := scenario.NewLiarStage(t, cluster.New(t), false, 3, version)
			recoverFirst(st)
			st.Hosts[0].EnableAuth()
			named := "-endpoints=" + st.Hosts[0].ClientURL()
			for _, flags := range [][]string{
				nil,
				{"-discovery="},
				{"-discovery=", named},
				{named, "-user=root:wrong"},
				scenario.LoginFlags(t, cluster.Root), // the password is not sent to a single registered address
			} {
				st.WantWait(st.Start(st.Hosts[1], flags...), "recovery-unclear")
			}

			st.Hosts[0].Add(st.Lab.Host(version).PeerURL()) // without a quorum, each login fails
			st.WantWait(st.Start(st.Hosts[1], append(scenario.LoginFlags(t, cluster.Root), named)...), "recovery-unclear")
		})
	}
}

// TestLeftBehindClientTLS is TestLeftBehindLocked with TLS for clients, and none for peers.
func TestLeftBehindClientTLS(t *testing.T) {
	slots.Parallel(t)
	st := scenario.NewLiarStage(t, cluster.New(t), false, 3, "3.6")
	recoverFirst(st)
	first := st.Hosts[0]
	first.EnableAuth()
	first.Stop()
	st.Lab.Secure()
	certs, url := st.Lab.Certs("server", first.Addr), "https://"+first.Addr+":2379"
	first.Start(append(first.IdentityFlags(), "--listen-client-urls="+url, "--advertise-client-urls="+url, "--cert-file="+certs.Cert, "--key-file="+certs.Key)...)
	st.Lab.WaitFor("the client port", func(context.Context) error {
		if !strings.Contains(first.Log(), "serving client traffic securely") {
			return errors.New("it is not open yet")
		}
		return nil
	})

	st.WantWait(st.Start(st.Hosts[1], "-cacert="+certs.CA, "-endpoints="+url), "recovery-unclear")
}

// TestLeftBehindTLS is TestLeftBehind with TLS. One of the old hosts was recovered too, so an operator must discard its
// data. The other one archives its data by itself. Both join.
func TestLeftBehindTLS(t *testing.T) {
	slots.Parallel(t)
	st := scenario.NewLiarStage(t, cluster.New(t), true, 3, "3.4")
	recoverFirst(st)
	left := st.Hosts[1:]
	st.Hosts[0].Kill() // it would make the etcd that is recovered next exit
	left[0].Start(append(left[0].IdentityFlags(), "--force-new-cluster")...)
	st.Lab.WaitHealthy(1, left[0])
	left[0].Kill()
	st.Hosts[0].Resume()
	st.Lab.WaitHealthy(1, st.Hosts[0])
	st.Want(st.Elastic(left[0], st.Access...), 78, "recovered-twice")
	scenario.WantData(t, left[0].DataDir)
	st.WantExit(st.Repair(left[0], append(st.Access, "--yes")...), 0, "repair-done")
	runs := startRuns(st, left)
	for i := range st.InExitOrder(runs) {
		r := runs[i].Wait()
		st.Want(r, 0, "join-listed")
		left[i].StartWith(r.Stdout)
		st.WantPromoted(st.Promote(left[i], st.Access...))
	}

	st.Lab.WaitHealthy(3, st.Hosts...)
	for _, h := range left {
		st.WantKey(h, "recovered")
		if len(st.Archives(h)) != 1 {
			t.Errorf("the archives of %s are %q", h.Name, st.Archives(h))
		}
	}
}

// startRuns starts elastic-etcd on several hosts at once.
func startRuns(st *scenario.LiarStage, hosts []*cluster.Host) (runs []*cluster.Running) {
	st.Helper()
	for _, h := range hosts {
		runs = append(runs, st.Start(h, st.Access...))
	}
	return runs
}

// recoverFirst is like forceFirst, but also writes the recovery marker.
func recoverFirst(st *scenario.LiarStage) {
	st.Helper()
	putRecoveryMarker(st, st.Hosts[0], forceFirst(st))
}

// forceFirst bootstraps a cluster, stops it, and starts only its first member again, as a cluster of its own. It
// returns the recovery marker that a recovery would write.
func forceFirst(st *scenario.LiarStage) joiner.RecoveryMarker {
	st.Helper()
	st.BootstrapWith(st.Access, st.Hosts...)
	st.RecordState(st.Hosts...)
	for _, h := range st.Hosts {
		h.Kill()
	}

	first := st.Hosts[0]
	first.Start(append(first.IdentityFlags(), "--force-new-cluster")...)
	st.Lab.WaitHealthy(1, first)
	first.Put("key", "recovered")
	marker := joiner.RecoveryMarker{Plan: "3f2a91c0", Member: joiner.ID(st.MemberID(first)), Time: time.Now()}
	for _, h := range st.Hosts[1:] {
		marker.Barred = append(marker.Barred, joiner.ID(st.MemberID(h)))
	}

	return marker
}

// putRecoveryMarker writes a recovery marker into the cluster of a host.
func putRecoveryMarker(st *scenario.LiarStage, h *cluster.Host, marker joiner.RecoveryMarker) {
	st.Helper()
	config := etcdapi.Config{Endpoints: []string{h.ClientURL()}}
	if st.Secure {
		certs := st.Lab.ClientCerts()
		config.Client = etcdapi.TLSFiles{CA: certs.CA, Cert: certs.Cert, Key: certs.Key}
	}
	api := scenario.NewAPI(st.T, config)
	for _, c := range api.Look(st.Context(), etcdapi.Where{}).Clusters {
		if err := api.MarkRecovered(st.Context(), c.ID, marker); err != nil {
			st.Fatal(err)
		}
	}
}
