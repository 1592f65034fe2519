package e2e

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestLeftBehind recovers one of three members alone. The other two are a quorum of their
// old list, so neither may start with its old data. Without TLS they stay down until a
// repair.
func TestLeftBehind(t *testing.T) {
	t.Parallel()
	st := emptyStage(t, cluster.New(t), false, 3, "3.6")
	st.recoverFirst()
	left := st.hosts[1:]
	for _, run := range st.runs(left) {
		st.want(run.Wait(), 78, "recovered-without-us")
	}
	wantData(t, left[0].DataDir)
	wantData(t, left[1].DataDir)
	st.wantEnd(st.repair(left[0], "--yes"), 0, "repair-done")
	st.boot("join-listed", left[0])
	st.wantPromoted(st.promote(left[0]))
	st.lab.WaitHealthy(2, st.hosts[:2]...)
	st.wantKey(left[0], "recovered")
	st.want(st.elastic(left[1]), 78, "recovered-without-us") // its data knows only one of the two members
	st.want(st.elastic(left[1], "-discovery="), 78, "recovered-without-us")
	st.hosts[0].EnableAuth()
	named := "-endpoints=" + st.hosts[0].ClientURL() // so that it gets the password
	st.wantWait(st.start(left[1], append(as(t, cluster.Reader), named)...), "recovery-unclear")
	st.want(st.elastic(left[1], append(as(t, cluster.Root), named)...), 78, "recovered-without-us")
}

// TestLeftBehindUnnamed has a mark that names neither of the two, as if they had joined after the last
// entry of the survivor. They stay down all the same.
func TestLeftBehindUnnamed(t *testing.T) {
	t.Parallel()
	st := emptyStage(t, cluster.New(t), false, 3, "3.5")
	mark := st.forceFirst()
	mark.Barred = []joiner.ID{7, 8}
	st.mark(st.hosts[0], mark)
	for _, run := range st.runs(st.hosts[1:]) {
		st.want(run.Wait(), 78, "recovered-without-us")
	}
}

// TestLeftBehindLocked: the recovered cluster has auth on, and the two old hosts cannot log in. They
// wait.
func TestLeftBehindLocked(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"3.5", "3.7"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			st := emptyStage(t, cluster.New(t), false, 3, version)
			st.recoverFirst()
			st.hosts[0].EnableAuth()
			named := "-endpoints=" + st.hosts[0].ClientURL()
			for _, flags := range [][]string{
				nil,
				{"-discovery="},
				{"-discovery=", named},
				{named, "-user=root:wrong"},
				as(t, cluster.Root), // the password is not sent to a single registered address
			} {
				st.wantWait(st.start(st.hosts[1], flags...), "recovery-unclear")
			}
			st.hosts[0].Add(st.lab.Host(version).PeerURL()) // without a quorum, each login fails
			st.wantWait(st.start(st.hosts[1], append(as(t, cluster.Root), named)...), "recovery-unclear")
		})
	}
}

// TestLeftBehindClientTLS is TestLeftBehindLocked with TLS for clients, and none for peers.
func TestLeftBehindClientTLS(t *testing.T) {
	t.Parallel()
	st := emptyStage(t, cluster.New(t), false, 3, "3.6")
	st.recoverFirst()
	first := st.hosts[0]
	first.EnableAuth()
	first.Stop()
	st.lab.Secure()
	certs, url := st.lab.Certs("server", first.Addr), "https://"+first.Addr+":2379"
	first.Start(append(first.IdentityFlags(), "--listen-client-urls="+url, "--advertise-client-urls="+url, "--cert-file="+certs.Cert, "--key-file="+certs.Key)...)
	st.lab.WaitFor("the client port", func(context.Context) error {
		if !strings.Contains(first.Log(), "serving client traffic securely") {
			return errors.New("it is not open yet")
		}
		return nil
	})
	st.wantWait(st.start(st.hosts[1], "-cacert="+certs.CA, "-endpoints="+url), "recovery-unclear")
}

// TestLeftBehindTLS is TestLeftBehind with TLS. One of the hosts was recovered too: a human
// must give up its data. The other one archives its data by itself. Both join.
func TestLeftBehindTLS(t *testing.T) {
	t.Parallel()
	st := emptyStage(t, cluster.New(t), true, 3, "3.4")
	st.recoverFirst()
	left := st.hosts[1:]
	st.hosts[0].Kill() // it would end the etcd that is to be recovered
	left[0].Start(append(left[0].IdentityFlags(), "--force-new-cluster")...)
	st.lab.WaitHealthy(1, left[0])
	left[0].Kill()
	st.hosts[0].Resume()
	st.lab.WaitHealthy(1, st.hosts[0])
	st.want(st.elastic(left[0], st.access...), 78, "recovered-twice")
	wantData(t, left[0].DataDir)
	st.wantEnd(st.repair(left[0], append(st.access, "--yes")...), 0, "repair-done")
	runs := st.runs(left)
	for i := range st.asTheyEnd(runs) {
		r := runs[i].Wait()
		st.want(r, 0, "join-listed")
		left[i].StartWith(r.Stdout)
		st.wantPromoted(st.promote(left[i], st.access...))
	}
	st.lab.WaitHealthy(3, st.hosts...)
	for _, h := range left {
		st.wantKey(h, "recovered")
		if len(st.archived(h)) != 1 {
			t.Errorf("the archives of %s are %q", h.Name, st.archived(h))
		}
	}
}

// runs starts elastic-etcd on several hosts at once.
func (st *stage) runs(hosts []*cluster.Host) (runs []*cluster.Running) {
	st.Helper()
	for _, h := range hosts {
		runs = append(runs, st.start(h, st.access...))
	}
	return runs
}

// recoverFirst is forceFirst with the mark of a recovery.
func (st *stage) recoverFirst() {
	st.Helper()
	st.mark(st.hosts[0], st.forceFirst())
}

// forceFirst founds a cluster, stops it, and starts only its first member again, as a cluster
// of its own. It returns the mark that a recovery would write.
func (st *stage) forceFirst() joiner.Recovered {
	st.Helper()
	st.foundWith(st.access, st.hosts...)
	st.see(st.hosts...)
	for _, h := range st.hosts {
		h.Kill()
	}
	first := st.hosts[0]
	first.Start(append(first.IdentityFlags(), "--force-new-cluster")...)
	st.lab.WaitHealthy(1, first)
	first.Put("key", "recovered")
	mark := joiner.Recovered{Plan: "3f2a91c0", Member: joiner.ID(st.id(first)), Time: time.Now()}
	for _, h := range st.hosts[1:] {
		mark.Barred = append(mark.Barred, joiner.ID(st.id(h)))
	}
	return mark
}

// mark writes the mark of a recovery into the cluster of a host.
func (st *stage) mark(h *cluster.Host, mark joiner.Recovered) {
	st.Helper()
	config := etcdapi.Config{Endpoints: []string{h.ClientURL()}}
	if st.secure {
		certs := st.lab.ClientCerts()
		config.Client = etcdapi.TLSFiles{CA: certs.CA, Cert: certs.Cert, Key: certs.Key}
	}
	api := newAPI(st.T, config)
	for _, c := range api.Look(st.Context(), etcdapi.Where{}).Clusters {
		if err := api.MarkRecovered(st.Context(), c.ID, mark); err != nil {
			st.Fatal(err)
		}
	}
}
