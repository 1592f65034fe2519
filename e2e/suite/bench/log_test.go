package bench

import (
	"bufio"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
)

// BenchmarkSnapshotLog follows one of 100,000 keys through a week. etcd is compacted each hour, so all 168 snapshots are read.
func BenchmarkSnapshotLog(b *testing.B) {
	lab := cluster.New(b)
	d := &largeData{B: b, lab: lab, host: lab.Host(scenario.BenchmarkVersion)}
	key, err := agekeys.NewClassic()
	d.must(err)
	dir := b.TempDir()
	identity := filepath.Join(dir, "backup.key")
	d.must(os.WriteFile(identity, []byte(key.String()), 0o600))
	d.saveWeek("--dir="+dir, "--recipient="+key.Recipient().String())

	log := exec.Command(lab.Binary(), "snapshot", "log", "--identity="+identity, "/app/000000", dir)
	var stderr strings.Builder
	log.Stderr = &stderr
	log.Env = asOperators
	stdout, err := log.StdoutPipe()
	d.must(err)
	began := time.Now()
	d.must(log.Start())
	var arrivals []time.Duration
	var memory float64
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		if isChange := strings.HasPrefix(lines.Text(), " "); isChange { // and not a heading with times
			arrivals = append(arrivals, time.Since(began))
		}
		memory = max(memory, peakSoFar(log.Process.Pid))
	}

	used := processorTime(func() { err = log.Wait() })
	if err != nil || len(arrivals) != 1+hoursOfAWeek || !strings.Contains(stderr.String(), fmt.Sprint(" of ", hoursOfAWeek)) {
		b.Fatalf("got %v after %d lines: %s", err, len(arrivals), &stderr)
	}

	check := processorTime(func() { d.waitForSuccess(d.start("snapshot", "check", "--identity="+identity, dir)) })
	const what = "`snapshot log` of one of 100,000 keys over a week: "
	row(b, what+"first line", short(arrivals[0]), short(arrivals[hoursOfAWeek])+" until the last")
	row(b, what+"processor time", short(used), fmt.Sprintf("%.2f × `snapshot check` of each snapshot", used.Seconds()/check.Seconds()/hoursOfAWeek))
	row(b, what+"memory", fmt.Sprintf("%.0f MiB", memory), "")
	b.ReportMetric(0, "ns/op")
}

const hoursOfAWeek = 7 * 24

// saveWeek changes a hundredth of the keys before each frequent snapshot, and compacts after it.
func (d *largeData) saveWeek(flags ...string) {
	const keys, perRevision = 100_000, 1000
	d.serve(d.host.IdentityFlags()...)
	defer d.host.Kill()
	c := d.host.Client()
	write := func(first, step int) (revision int64) {
		var puts []clientv3.Op
		for i := range perRevision {
			value := fmt.Sprintf(`{"token":%q,"state":"running","zone":"eu-central-1a","replicas":%d}`, rand.Text(), i)
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("/app/%06d", (first+i*step)%keys), value))
		}
		response, err := c.Txn(d.Context()).Then(puts...).Commit()
		d.must(err)
		return response.Header.Revision
	}

	for first := 0; first < keys; first += perRevision {
		write(first, 1)
	}

	for hour := range hoursOfAWeek {
		revision := write(0, 1+hour%99)
		d.waitForSuccess(d.start(append([]string{"snapshot", "save", "--frequent", "--snapshot-every=10s"}, flags...)...))
		_, err := c.Compact(d.Context(), revision)
		d.must(err)
	}
}
