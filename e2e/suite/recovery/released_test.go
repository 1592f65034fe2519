package recovery

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

// TestBackupsOfAReleaseRestore restores the latest snapshot of a directory and of a group's bucket, as db285ba1 wrote them on
// etcd 3.6. Each has two snapshots, in which /app/saved is "first" and "last". The samples are never rewritten, and their keys
// protect nothing else.
func TestBackupsOfAReleaseRestore(t *testing.T) {
	slots.Parallel(t)
	util, err := etcds.Etcdutl()
	if err != nil {
		t.Fatal(err)
	}

	for _, kind := range []string{"directory", "bucket"} {
		t.Run(kind, func(t *testing.T) {
			s := newBucketBackup(t, 1, "3.6")
			h, sample := s.Hosts[0], t.TempDir()
			s.Secret = filepath.Join(sample, "secret.txt")
			if err := errors.Join(os.CopyFS(sample, os.DirFS("testdata/db285ba1")), os.Chmod(s.Secret, 0o600)); err != nil {
				t.Fatal(err)
			}

			source := filepath.Join(sample, kind)
			if kind == "bucket" {
				source = s.fillBucket(os.DirFS(source))
			}

			identity := "--identity=" + filepath.Join(sample, "identity.txt")
			s.Want(s.run(nil, "snapshot", "check", identity, source), 0, "is complete")
			s.Want(s.run(h, "restore", identity, "--etcdutl="+util, "--etcd-version="+h.Version, source), 0)
			s.StartEtcd(h, s.Want(s.run(h, "-o=flags", "--etcd-version="+h.Version), 0).Stdout)
			admin := s.Admin(h)
			s.Lab.WaitFor("the last write", func(ctx context.Context) error {
				got, err := admin.Get(ctx, "/app/saved")
				if err == nil && (got.Count != 1 || string(got.Kvs[0].Value) != "last") {
					err = fmt.Errorf("got %v", got.Kvs)
				}
				return err
			})
		})
	}
}

// fillBucket uploads the objects of one token, and returns its URL.
func (s *bucketBackup) fillBucket(objects fs.FS) (url string) {
	s.Helper()
	err := fs.WalkDir(objects, ".", func(name string, entry fs.DirEntry, err error) error {
		if filepath.Base(name) == "snapshots" {
			url = s.server.Location(filepath.Dir(name)).String()
		}
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(objects, name)
		if err == nil {
			headers := map[string]string{"Last-Modified": time.Now().UTC().Format(http.TimeFormat)}
			_, err = s.server.Backend.PutObject(fakes3.Bucket, name, headers, bytes.NewReader(content), int64(len(content)), nil)
		}
		return err
	})
	if err != nil {
		s.Fatal(err)
	}

	return url
}
