package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/command/snapshot"
)

// drillHost is a running member, beside which its snapshot is tested.
type drillHost struct {
	*scenario.Scenario
	member        *cluster.Host
	etcd, etcdutl string
	temp          string
}

func newDrillHost(t *testing.T, version string) *drillHost {
	d := &drillHost{Scenario: scenario.New(t, 1)}
	var errs [3]error
	d.etcd, errs[0] = etcds.Binary(version)
	d.etcdutl, errs[1] = etcds.EtcdutlFor(version)
	d.temp, errs[2] = os.MkdirTemp("", "") // the path of t.TempDir is too long for a socket
	if err := errors.Join(errs[:]...); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(d.temp) })

	d.member = d.Lab.Hosts(1, version)[0]
	d.Bootstrap(d.member)
	d.member.Put("/app/city", "Heidelberg")
	return d
}

func (d *drillHost) save() (file string) {
	d.Helper()
	r := d.Lab.Elastic(d.SnapshotArgs(d.member, d.TempDir())...)
	d.WantTexts(r, 0)
	return strings.TrimSpace(r.Stdout)
}

func (d *drillHost) countKeys() int64 {
	d.Helper()
	all, err := d.member.Client().Get(d.Context(), "", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		d.Fatal(err)
	}
	var count int64
	for _, kv := range all.Kvs {
		if !strings.HasPrefix(string(kv.Key), "_elastic-etcd/") {
			count++
		}
	}
	return count
}

// check starts snapshot check with the variables of the member, on which the drill's etcd would fail.
func (d *drillHost) check(args ...string) *cluster.Running {
	d.Helper()
	return d.Lab.ElasticStart(cluster.Command{
		Args: append([]string{"snapshot", "check", "--etcd-binary=" + d.etcd, "--etcdutl=" + d.etcdutl}, args...),
		Env:  []string{"TMPDIR=" + d.temp, "ETCD_DATA_DIR=" + d.member.DataDir, "ETCD_LISTEN_METRICS_URLS=" + d.member.ClientURL()},
	})
}

func (d *drillHost) result(r cluster.Result) snapshot.Restored {
	d.Helper()
	var result snapshot.DrillResult
	if err := json.Unmarshal([]byte(r.Stdout), &result); err != nil || r.Code != 0 {
		d.Fatalf("%v: %s", err, r)
	}
	if err := d.cleanedUp(d.Context()); err != nil {
		d.Error(err)
	}
	return result.Restore
}

// processes returns the directories in /proc of the processes that run in a directory of a drill.
func (d *drillHost) processes() []string {
	all, _ := filepath.Glob("/proc/[0-9]*")
	return slices.DeleteFunc(all, func(process string) bool {
		dir, _ := os.Readlink(process + "/cwd")
		return !strings.HasPrefix(dir, d.temp+"/")
	})
}

func (d *drillHost) cleanedUp(context.Context) error {
	files, _ := filepath.Glob(d.temp + "/*")
	if left := append(files, d.processes()...); len(left) > 0 {
		return fmt.Errorf("the drill has left %q", left)
	}
	return nil
}

// TestSnapshotOfEachVersionRestores restores a compressed snapshot, first as a drill beside its member, and then in its place.
func TestSnapshotOfEachVersionRestores(t *testing.T) {
	slots.Parallel(t)
	need.Programs(t, "a compressed snapshot", "gzip")
	for _, version := range etcds.Since("3.4") {
		t.Run(version, func(t *testing.T) {
			d := newDrillHost(t, version)
			h, file := d.member, d.save()
			keys := d.countKeys()
			if out, err := exec.Command("gzip", file).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}

			h.Put("/app/city", "too late")
			got := d.result(d.check("--restore", "-o=json", file+".gz").Wait())
			if got.Keys != keys || got.Seconds <= 0 || etcds.Minor(got.Etcd) != etcds.Minor(version) {
				t.Errorf("want %d keys: %+v", keys, got)
			}

			h.Kill()
			d.WantExit(d.Command("restore", h, "--yes", "--etcdutl="+d.etcdutl, file+".gz").Wait(), 0, "restore-done")
			d.Boot(scenario.ResumeReasons, h)
			d.Lab.WaitHealthy(1, h)
			if city := h.Get("/app/city"); city != "Heidelberg" {
				t.Errorf("the restored value is %q", city)
			}

			h.Put("/app/city", "Mannheim")
		})
	}
}

// TestDrillServes: a snapshot with authentication and a CORRUPT alarm can be read without a password, but not over the network.
// Nothing remains after Ctrl-C or a kill.
func TestDrillServes(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			d := newDrillHost(t, version)
			d.member.EnableAuth()
			d.RaiseCorruptAlarm(d.member, 1)
			file := d.saveWithClient()
			for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
				run := d.check("--serve", "-o=json", file)
				d.wantServed(run)
				d.wantOnlyUnixSockets()
				if err := syscall.Kill(-run.Pid(), signal); err != nil { // a terminal signals the whole process group
					t.Fatal(err)
				}
				r := run.Wait()
				if signal == syscall.SIGKILL {
					d.Lab.WaitFor("the clean-up", d.cleanedUp)
				} else if got := d.result(r); !got.Auth || !slices.Equal(got.Alarms, []string{"CORRUPT"}) {
					t.Errorf("%+v", got)
				}
			}
		})
	}
}

// saveWithClient saves a snapshot as etcdctl does, regardless of alarms.
func (d *drillHost) saveWithClient() (file string) {
	d.Helper()
	stream, err := d.member.Client().Snapshot(d.Context())
	if err != nil {
		d.Fatal(err)
	}
	defer stream.Close()
	content, err := io.ReadAll(stream)
	file = filepath.Join(d.TempDir(), "etcd.db")
	if err := errors.Join(err, os.WriteFile(file, content, 0o600)); err != nil {
		d.Fatal(err)
	}
	return file
}

func (d *drillHost) wantServed(run *cluster.Running) {
	d.Helper()
	var result snapshot.DrillResult
	d.Lab.WaitFor("the endpoint", func(context.Context) error {
		if !run.Running() {
			d.Fatal(run.Wait())
		}
		stdout, _ := os.ReadFile(fmt.Sprintf("/proc/%d/fd/1", run.Pid()))
		return json.Unmarshal(stdout, &result)
	})

	client, err := clientv3.New(clientv3.Config{Endpoints: []string{result.Restore.Endpoint}})
	if err != nil {
		d.Fatal(err)
	}
	defer client.Close()

	d.Lab.WaitFor("the key", func(ctx context.Context) error {
		got, err := client.Get(ctx, "/app/city")
		if err == nil && (got.Count != 1 || string(got.Kvs[0].Value) != "Heidelberg") {
			err = fmt.Errorf("got %v", got.Kvs)
		}
		return err
	})
}

func (d *drillHost) wantOnlyUnixSockets() {
	d.Helper()
	etcd := d.processes()
	if len(etcd) != 1 {
		d.Fatalf("the processes of the drill are %q", etcd)
	}

	files, _ := filepath.Glob(etcd[0] + "/fd/*")
	var protocols []string
	for _, file := range files {
		name := make([]byte, 32)
		if n, err := syscall.Getxattr(file, "system.sockprotoname", name); err == nil {
			protocols = append(protocols, string(name[:n]))
		}
	}

	if len(protocols) == 0 || slices.ContainsFunc(protocols, func(p string) bool { return !strings.HasPrefix(p, "UNIX") }) {
		d.Errorf("the sockets of etcd are %q", protocols)
	}
}
