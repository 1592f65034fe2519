package autoscaling

import (
	"crypto/md5"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestUploadToS3 boots a host from service-and-rclone.yaml, with the S3 destination that the file suggests. etcd must start
// although no repository has rclone. Once one has it, snapshots must reach a bucket that the host may not create.
func TestUploadToS3(t *testing.T) {
	const storeAddr = "10.99.0.252"
	g := newServiceGroup(t)
	store := &objectStore{objects: map[string][]byte{}}
	server := &http.Server{Handler: store, ReadHeaderTimeout: time.Minute}
	listener := g.Listen(storeAddr, 9000)
	go func() { _ = server.Serve(listener) }() // ends with the server
	defer server.Close()

	g.discovery = g.NewToken(1)
	userData := g.fillUserData(nil)
	remote := strings.NewReplacer(
		"REGION", "eu-central-1",
		":BUCKET", `,access_key_id=test,secret_access_key=test,endpoint="http://s3.test:9000":backups`,
	).Replace(regexp.MustCompile(`:s3,\S+`).FindString(userData))
	g.userData = strings.ReplaceAll(userData, g.remote(), remote)

	m := g.image()
	g.launched = append(g.launched, m)
	rclone, _ := exec.LookPath("rclone") // newServiceGroup has found it
	m.Copy(rclone, "/root/rclone")
	m.Link("/nonexistent", rclone)
	m.Write("/etc/hosts", storeAddr+" s3.test backups.s3.test\n", 0o644)
	m.Write("/usr/local/bin/apt-get", "#!/bin/sh\ntest -e /root/published || exit 100\ncase $* in install*rclone) cp /root/rclone /usr/local/bin; esac\n", 0o755)
	g.powerOn(m)
	systemd.WaitActive(m)

	m.Shell("touch /root/published; systemctl restart install-rclone") // instead of waiting for its next attempt
	m.WaitFor("rclone to be installed", "install-rclone.service", func() error {
		_, err := m.Try("rclone", "version")
		return err
	})

	m.WaitFor("an uploaded snapshot", "elastic-etcd-snapshot.service", func() error {
		if _, err := m.Try("systemctl", "start", "elastic-etcd-snapshot.service"); err != nil {
			return err
		}
		return store.checkHasSnapshot()
	})
}

// objectStore answers like an S3 bucket whose client may list, read and write objects, but may not create buckets.
type objectStore struct {
	mu      sync.Mutex
	objects map[string][]byte // by the path of their URL
}

func (s *objectStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := r.URL.Path
	if r.Method == http.MethodPut && key != "/" {
		s.objects[key], _ = io.ReadAll(r.Body) // rclone compares the checksum
	}

	object, exists := s.objects[key]
	switch {
	case exists:
		w.Header().Set("ETag", fmt.Sprintf(`"%x"`, md5.Sum(object)))
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		if r.Method == http.MethodHead {
			w.Header().Set("Content-Length", fmt.Sprint(len(object)))
		}
	case key != "/":
		http.NotFound(w, r)
	case r.Method == http.MethodPut:
		http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
	default:
		fmt.Fprint(w, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")
	}
}

func (s *objectStore) checkHasSnapshot() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key := range s.objects {
		if strings.HasPrefix(key, "/etcd/etcd-") && strings.HasSuffix(key, ".db.age") {
			return nil
		}
	}
	return fmt.Errorf("none of the %d objects is a snapshot", len(s.objects))
}
