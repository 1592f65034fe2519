package autoscaling

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const restoreUnit = "elastic-etcd-restore-etcd.service"

// TestRestoreWithoutLogin scales a group to zero and back. Two operators then run the command that status prints, at the
// same moment.
func TestRestoreWithoutLogin(t *testing.T) {
	g := newGroup(t)
	faults := g.addBucketFaults()
	g.bootstrap()
	g.wantRestore(78, "a restored cluster would be a second one", "--yes")
	const register = `eval "$(elastic-etcd client env)"; etcdctl put /service/pg/members/db1 '{"conn_url":"postgres://db","role":"replica","state":"running","api_url":"http://db1:8008","version":"4.0.7"}'`
	g.waitFor("the key of a node of Patroni", func() error {
		_, err := g.hosts[0].Try("sh", "-c", register)
		return err
	})

	g.terminate(g.hosts...)
	g.app.writer.Stop()
	g.wantStopBeforeUpload()
	faults.ageHeartbeat()
	g.launch(3)

	command := g.waitForRestoreAdvice()
	g.wantRestore(78, "Will be lost")
	var wg sync.WaitGroup
	var outputs [2]string
	for i := range outputs {
		wg.Go(func() { outputs[i] = g.runAsOperator(command + " --yes") })
	}

	wg.Wait()
	all := strings.Join(outputs[:], "\n")
	t.Log(all)
	if !strings.Contains(all, "exit status 0") || strings.Contains(all, "exit status 75") {
		t.Fatal("want one command to succeed, and the other one to follow it or to find the cluster")
	}

	if !strings.Contains(all, "delete /service/pg/members/db1") {
		t.Error("the operator does not see the writes that hold Patroni's election")
	}

	g.wantRestores(1)
	g.wantNoWriteLost()
}

// wantStopBeforeUpload checks that the last voter has stopped etcd before its upload, against the order of the units.
func (g *group) wantStopBeforeUpload() {
	g.Helper()
	for _, m := range g.launched {
		journal := m.Journal("--unit=etcd.service", "--unit=elastic-etcd-leave.service", "--output=short-precise", "--grep=^Stopp|uploaded etcd-|leave-last")
		if regexp.MustCompile(`(?s)Stopping etcd.*uploaded etcd-`).MatchString(journal) {
			g.Log(journal)
			return
		}
	}
	g.Error("no host has uploaded a snapshot after it stopped etcd")
}

// runAsOperator runs a command line on the operator's machine, and returns its output and its exit status.
func (g *group) runAsOperator(command string) string {
	out, _ := g.operator.Try("sh", "-c", "cd /root; export AWS_EC2_METADATA_DISABLED=true TMPDIR=; "+command+` 2>&1; echo "exit status $?"`)
	return out
}

// wantRestore runs restore --remote, and checks its exit status and that it says something.
func (g *group) wantRestore(status int, says string, flags ...string) {
	g.Helper()
	out := g.runAsOperator(g.restoreCommand(flags...))
	g.Log(out)
	if !strings.HasSuffix(strings.TrimSpace(out), fmt.Sprint("exit status ", status)) || !strings.Contains(out, says) {
		g.Fatalf("want exit status %d and %q", status, says)
	}
}

func (g *group) restoreCommand(flags ...string) string {
	return "elastic-etcd restore --remote --identity etcd-backup.key --secret-file etcd.secret --discovery '" + g.discovery + "' " + strings.Join(flags, " ")
}

// waitForRestoreAdvice waits until status says that the group waits for a restore, and returns the command that it prints.
func (g *group) waitForRestoreAdvice() (command string) {
	g.Helper()
	g.waitFor("status to advise a restore", func() error {
		out, err := g.ask("status")
		said := fmt.Sprintln(out, err)
		if command = regexp.MustCompile(`elastic-etcd restore --remote .*`).FindString(said); !strings.Contains(said, "the group waits for a restore") {
			return errors.New(said)
		}
		return nil
	})
	return command
}

// wantRestores checks how many clusters the hosts have restored since the test began.
func (g *group) wantRestores(want int) {
	g.Helper()
	got := 0
	for _, m := range g.launched {
		got += strings.Count(m.Journal("--unit="+restoreUnit), "is restored as cluster")
	}
	if got != want {
		g.Fatalf("the hosts have restored %d clusters, want %d", got, want)
	}
}

// bucketFaults changes the answers of the group's bucket.
type bucketFaults struct {
	lastBeat, agedBeat atomic.Int64 // count the writes of the heartbeat
	// stallsDownloads makes the downloads of snapshots by hosts hang. stalled counts them.
	stallsDownloads atomic.Bool
	stalled         atomic.Int64
	// With revivesAtDownload, such a download sets revived, which makes the heartbeat look new.
	revivesAtDownload, revived atomic.Bool
}

// ageHeartbeat makes the current heartbeat an hour old, which spares the test the wait for its expiry.
func (f *bucketFaults) ageHeartbeat() { f.agedBeat.Store(f.lastBeat.Load()) }

func (g *group) addBucketFaults() *bucketFaults {
	f := &bucketFaults{}
	g.bucket.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		isHeartbeat := strings.HasSuffix(r.URL.Path, "/cluster.json")
		isDownload := r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, ".age") && !strings.HasPrefix(r.RemoteAddr, g.operator.Addr+":")
		if isDownload && f.revivesAtDownload.Load() {
			f.revived.Store(true)
		}

		switch {
		case isDownload && f.stallsDownloads.Load():
			f.stalled.Add(1)
			<-r.Context().Done()
		case isHeartbeat && r.Method == http.MethodPut:
			f.lastBeat.Add(1)
			server.ServeHTTP(w, r)
		case isHeartbeat:
			answer := httptest.NewRecorder()
			server.ServeHTTP(answer, r)
			maps.Copy(w.Header(), answer.Header())
			if f.revived.Load() {
				w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			} else if f.agedBeat.Load() == f.lastBeat.Load() {
				w.Header().Set("Last-Modified", time.Now().Add(-time.Hour).UTC().Format(http.TimeFormat))
			}
			w.WriteHeader(answer.Code)
			_, _ = answer.Body.WriteTo(w) // the client may be gone
		default:
			server.ServeHTTP(w, r)
		}
	})

	return f
}
