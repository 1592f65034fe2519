// Package minio runs a MinIO server on loopback. Unlike fakes3, it checks signatures and permissions, and keeps its objects on disk.
package minio

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	s3 "github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// Bucket is the name of the one bucket.
const Bucket = "backups"

const (
	region         = "us-east-1"
	rootID, secret = "root-id", "root-secret-key"
	startTimeout   = time.Minute
)

// Server is a running MinIO.
type Server struct {
	Endpoint string
	Root     *s3.Client // may do anything
}

// Start starts a server with an empty bucket, for the time of the test. It skips the test if MinIO is neither in PATH nor
// where .ci/run installs it.
func Start(t testing.TB) *Server {
	t.Helper()
	program, err := exec.LookPath("minio")
	if err != nil {
		program = repo.Path(".cache/minio/bin/minio")
	}

	need.Programs(t, "a bucket that checks permissions", program)

	dir, addr := t.TempDir(), freeAddr(t)
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()

	cmd := exec.CommandContext(t.Context(), program, "server", "--quiet", "--address", addr, filepath.Join(dir, "data"))
	cmd.Env = []string{"HOME=" + dir, "MINIO_ROOT_USER=" + rootID, "MINIO_ROOT_PASSWORD=" + secret, "MINIO_UPDATE=off", "MINIO_BROWSER=off"}
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	started := make(chan error)
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		runtime.LockOSThread() // Pdeathsig also fires when the starting thread ends, so no other goroutine may take it
		started <- cmd.Start()
		_ = cmd.Wait() // the end of the test kills it
	}()

	t.Cleanup(func() { <-exited })
	if err := <-started; err != nil {
		t.Fatal(err)
	}

	root, err := s3.New(addr, &s3.Options{Creds: credentials.NewStaticV4(rootID, secret, ""), Region: region, MaxRetries: 1})
	if err != nil {
		t.Fatal(err)
	}

	for start := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		err := root.MakeBucket(t.Context(), Bucket, s3.MakeBucketOptions{})
		if err == nil {
			return &Server{Endpoint: "http://" + addr, Root: root}
		}
		if time.Since(start) > startTimeout {
			said, _ := os.ReadFile(log.Name())
			t.Fatalf("MinIO has not started: %v\n%s", err, said)
		}
	}
}

func freeAddr(t testing.TB) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// Location returns the location of a prefix in the bucket.
func (s *Server) Location(prefix string) bucket.Location {
	return bucket.Location{Bucket: Bucket, Prefix: prefix, Endpoint: s.Endpoint, Region: region}
}

// Env returns variables with keys that may do anything. They also keep a client away from the metadata address.
func (s *Server) Env() environ.Vars {
	return environ.Vars{"AWS_ACCESS_KEY_ID=" + rootID, "AWS_SECRET_ACCESS_KEY=" + secret, "AWS_EC2_METADATA_DISABLED=true"}
}

// RoleEnv is like Env, with temporary keys that may do only what an IAM policy allows, like those of an instance's role.
func (s *Server) RoleEnv(t testing.TB, policy string) environ.Vars {
	t.Helper()
	role, err := credentials.NewSTSAssumeRole(s.Endpoint, credentials.STSAssumeRoleOptions{AccessKey: rootID, SecretKey: secret, Policy: policy, Location: region})
	if err != nil {
		t.Fatal(err)
	}

	keys, err := role.GetWithContext(nil)
	if err != nil {
		t.Fatalf("MinIO gives no keys for the policy: %v", err)
	}

	return environ.Vars{
		"AWS_ACCESS_KEY_ID=" + keys.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + keys.SecretAccessKey, "AWS_SESSION_TOKEN=" + keys.SessionToken,
		"AWS_EC2_METADATA_DISABLED=true",
	}
}
