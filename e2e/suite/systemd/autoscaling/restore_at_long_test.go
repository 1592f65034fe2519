//go:build long

package autoscaling

import (
	"strings"
	"testing"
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
