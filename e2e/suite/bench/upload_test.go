package bench

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	s3 "github.com/minio/minio-go/v7"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/minio"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
)

// BenchmarkUpload uploads a snapshot to MinIO, and then the same file with rclone. ELASTIC_ETCD_BENCH_MB is the size of
// the database. The disk needs five times as much.
func BenchmarkUpload(b *testing.B) {
	mb, err := strconv.Atoi(cmp.Or(os.Getenv("ELASTIC_ETCD_BENCH_MB"), "2000"))
	if err != nil || mb <= 0 {
		b.Fatal("ELASTIC_ETCD_BENCH_MB is no positive number")
	}
	need.Programs(b, "the comparison", "rclone")
	lab := cluster.New(b)
	u := &upload{largeData: &largeData{B: b, lab: lab, host: lab.Host(scenario.BenchmarkVersion)}, server: minio.Start(b)}
	u.fill(mb, 1e6)
	u.serve(u.host.IdentityFlags()...)
	compare(b, fmt.Sprintf("upload of a snapshot of %d MB", mb), "rclone", u.withSnapshotSave, u.withRclone)
	row(b, fmt.Sprintf("memory of `snapshot save` with that upload of %d MB", mb), fmt.Sprintf("%.0f MiB", u.most), "")
}

type upload struct {
	*largeData
	server *minio.Server
	file   string  // the last snapshot
	most   float64 // MiB
}

// withSnapshotSave returns the time from the rename of the saved file to the exit of the command.
func (u *upload) withSnapshotSave() time.Duration {
	defer u.emptyBucket()
	key, err := agekeys.NewClassic()
	u.must(err)
	args := []string{"snapshot", "save", "--dir=" + u.host.Dir() + "/snapshots", "--keep=1", "--recipient=" + key.Recipient().String(), "--bucket=" + u.server.Location("etcd").String()}
	run := u.lab.ElasticStart(cluster.Command{Env: slices.Concat(asOperators, u.server.Env()), Timeout: 10 * time.Minute, Args: append(args, u.host.IdentityFlags()...)})
	for most := 1.0; most > 0; time.Sleep(20 * time.Millisecond) { // unlike peak, this leaves the processors to the upload
		most = peakSoFar(run.Pid())
		u.most = max(u.most, most)
	}

	u.file = strings.TrimSpace(u.waitForSuccess(run))
	exited := time.Now()
	var info syscall.Stat_t
	u.must(syscall.Stat(u.file, &info))
	return exited.Sub(time.Unix(info.Ctim.Unix()))
}

func (u *upload) withRclone() time.Duration {
	defer u.emptyBucket()
	env := u.server.Env()
	cmd := exec.Command("rclone", "--config=", "--s3-provider=Minio", "--s3-endpoint="+u.server.Endpoint, "--s3-no-check-bucket", "copy", u.file, ":s3:"+minio.Bucket)
	cmd.Env = append(env, "RCLONE_S3_ACCESS_KEY_ID="+env.Get("AWS_ACCESS_KEY_ID"), "RCLONE_S3_SECRET_ACCESS_KEY="+env.Get("AWS_SECRET_ACCESS_KEY"))
	began := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		u.Fatalf("rclone: %v\n%s", err, out)
	}
	return time.Since(began)
}

func (u *upload) emptyBucket() {
	for o := range u.server.Root.ListObjectsIter(u.Context(), minio.Bucket, s3.ListObjectsOptions{Recursive: true}) {
		u.must(o.Err)
		u.must(u.server.Root.RemoveObject(u.Context(), minio.Bucket, o.Key, s3.RemoveObjectOptions{}))
	}
}
