//go:build long

package autoscaling

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestGroupRestoresAMoment runs restore --remote --at. It takes a frequent snapshot, unless the first daily one is closer.
func TestGroupRestoresAMoment(t *testing.T) {
	g := newGroup(t)
	faults := g.addBucketFaults()
	g.bootstrap()
	g.app.writer.Stop()
	onMember := func(script string) (out string) {
		g.waitFor(script, func() (err error) {
			out, err = g.hosts[0].Try("sh", "-ec", `eval "$(elastic-etcd client env)"; `+script)
			return err
		})
		return strings.TrimSpace(out)
	}

	revision := onMember(`etcdctl put /city right -w fields | sed -n 's/"Revision" : //p'`)
	onMember("etcdctl put /city wrong")
	for _, m := range g.hosts {
		g.waitFor("a tick", func() error {
			_, err := m.Try("env", "AWS_EC2_METADATA_DISABLED=true", "elastic-etcd", "snapshot", "save", "--frequent")
			return err
		})
	}

	onMember("etcdctl put /city worse")
	g.terminate(g.hosts...)
	faults.ageHeartbeat()
	g.launch(1)
	log := g.runAsOperator("elastic-etcd snapshot log --identity etcd-backup.key --secret-file etcd.secret --discovery '" + g.discovery + "' /city")
	if strings.Count(log, "/city") != 3 {
		t.Errorf("want three changes: %s", log)
	}

	g.wantRestore(0, "revision "+revision+" of the snapshot", "--yes", "--at="+revision)
	if got := onMember("etcdctl get /city --print-value-only"); got != "right" {
		t.Errorf("got %q", got)
	}

	g.wantRestore(0, "has changed nothing", "--yes", "--at="+revision)
	g.wantRestore(78, "would be a second one", "--yes")
}

// TestGroupRestoresFromChanges restores a revision that only the saved changes have, on a host with the permissions of
// the OpenTofu example.
func TestGroupRestoresFromChanges(t *testing.T) {
	g := newMinIOGroup(t, 1)
	g.launch(1)
	first := g.hosts[0]
	const prelude = `set -e; export AWS_EC2_METADATA_DISABLED=true ETCDCTL_COMMAND_TIMEOUT=30s; eval "$(elastic-etcd client env)"; `
	systemd.RetryScript(first, prelude+`for i in $(seq 22); do head -c 1000000 /dev/urandom | etcdctl put big/$i; done`)
	systemd.RetryScript(first, prelude+`etcdctl put /city right -w fields | sed -n 's/"Revision" : //p' >/root/revision
		etcdctl put /city wrong
		elastic-etcd snapshot save --frequent | grep 'saved the changes'`)
	revision := strings.TrimSpace(first.Shell("cat /root/revision"))
	first.Shell(prelude + `etcdctl compact $(etcdctl put /city worse -w fields | sed -n 's/"Revision" : //p')`)

	g.terminate(first)
	g.proxy.isHeartbeatOld.Store(true)
	g.launch(1)
	g.wantRestore(0, "with its changes is restored", "--yes", "--at="+revision)
	if got := g.hosts[0].Shell(prelude + "etcdctl get /city --print-value-only"); strings.TrimSpace(got) != "right" {
		t.Errorf("got %q", got)
	}

	g.wantRestore(0, "has changed nothing", "--yes", "--at="+revision)
}
