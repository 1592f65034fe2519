package recovery

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

// bucketBackup is a cluster with authentication, whose hosts upload their snapshots to a bucket.
type bucketBackup struct {
	*scenario.SecretCluster
	server *fakes3.Server
	url    string
	env    []string
}

// TestSnapshotsInBucket: a failed upload is visible from outside until one succeeds. A member that powers off without a
// quorum uploads its data, and a restore from the bucket has the last write.
func TestSnapshotsInBucket(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.5")...) {
		t.Run(version, func(t *testing.T) {
			s := newBucketBackup(t, 2, version)
			s.env = append(s.env, "ELASTIC_ETCD_SNAPSHOT_BUCKET="+s.url)
			s.Bootstrap()
			s.Want(s.RunElastic(s.Hosts[0], "auth", "enable"), 0)
			s.WantAuth(true)
			a, b := s.Hosts[0], s.Hosts[1]
			s.failAndRecover(a, b)

			if _, err := s.Admin(a).Put(t.Context(), "/app/last", "write"); err != nil {
				t.Fatal(err)
			}

			b.Kill()
			r := s.Want(s.run(a, "leave", "--at-poweroff", "--group", "--timeout=25s"), 75, "may lack the latest writes")
			if strings.Count(r.Stderr, "uploaded etcd-") != 2 {
				t.Errorf("want one upload while it waits for a quorum, and one afterwards:\n%s", r.Stderr)
			}

			a.Kill()
			if m := s.latest(); m.Quorum {
				t.Errorf("the manifest claims a quorum: %+v", m)
			}

			a.Wipe()
			s.restoreAfterRotation(a)
		})
	}
}

// TestSnapshotsBesideToken: the bucket of a token gets only encrypted snapshots. The last voter uploads one when it powers
// off, and only then marks the cluster as stopped.
func TestSnapshotsBesideToken(t *testing.T) {
	s := newBucketBackup(t, 1, etcds.Some(t.Name(), etcds.Since("3.5")...)[0])
	h := s.Hosts[0]
	s.url = strings.TrimSpace(s.Want(s.Lab.ElasticRun(cluster.Command{Args: []string{"discovery", "new", "--size=1", "--server=" + s.url}, Env: s.env}), 0).Stdout)
	run := func(env []string, args ...string) cluster.Result {
		own := []string{"--secret-file=" + s.Secret, "--discovery=" + s.url, "--group", "--address=" + h.Addr, "--data-dir=" + h.DataDir}
		return s.Lab.ElasticRun(cluster.Command{Args: append(args, own...), Env: env})
	}

	s.StartEtcd(h, s.Want(run(s.env, "-o=flags", "--etcd-version="+h.Version), 0).Stdout)
	s.WaitServing()

	wantRisk := func(when string, r cluster.Result, want bool) {
		if r.Stdout == "" || strings.Contains(r.Stdout, "snapshots are not uploaded") != want {
			t.Errorf("%s, want the risk no-upload: %t; doctor: %s", when, want, r)
		}
	}

	fromOutside := cluster.Command{Args: []string{"doctor", "--secret-file=" + s.Secret, "--discovery=" + s.url}, Env: fakes3.Env()}
	wantRisk("on a member without a recipient", run(fakes3.Env(), "doctor"), true)
	wantRisk("on a member with a recipient", run(s.env, "doctor"), false)
	s.Want(run(fakes3.Env(), "snapshot", "save", "--dir=plain"), 0, "not uploaded to the bucket of the token, because they are not encrypted")
	wantRisk("from outside", s.Lab.ElasticRun(fromOutside), true)
	s.Want(run(s.env, "snapshot", "save", "--bucket=no"), 0)
	if _, err := s.remote().Choose(t.Context(), "", snapcatalog.Query{}); !errors.Is(err, backup.ErrNoSnapshot) {
		t.Errorf("want no snapshot in the bucket, got %v", err)
	}

	s.Want(run(s.env, "snapshot", "save", "--bucket="+s.server.Location("elsewhere").String()), 0)
	s.Want(run(s.env, "snapshot", "save", "--bucket=no"), 0)
	wantRisk("after an upload", s.Lab.ElasticRun(fromOutside), false)

	written := make(chan string, 100)
	s.server.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if r.Method == http.MethodPut {
			written <- path.Base(r.URL.Path)
		}
		server.ServeHTTP(w, r)
	})

	s.Want(run(s.env, "leave", "--at-poweroff"), 0, "leave-last")
	m := s.latest()
	if m.Origin != m.Cluster || !m.Quorum || len(written) < 3 {
		t.Fatalf("after %d writes: %+v", len(written), m)
	}

	for len(written) > 3 { // a slow host has also uploaded while it waited
		<-written
	}

	if got := []string{<-written, <-written, <-written}; !slices.Equal(got, []string{m.Name, m.Name + ".json", buckettoken.MarkerObject}) {
		t.Errorf("the order of the writes is %q", got)
	}

	marker, err := s.store().Get(t.Context(), buckettoken.MarkerObject, buckettoken.MaxObjectSize)
	if err != nil || !strings.Contains(string(marker.Data), `\"stopped\":true`) {
		t.Errorf("the marker is %s: %v", marker.Data, err)
	}
}

func newBucketBackup(t *testing.T, size int, version string) *bucketBackup {
	s := &bucketBackup{SecretCluster: scenario.NewSecretCluster(t, size, version), server: fakes3.Start(t)}
	key, err := agekeys.NewClassic()
	if err == nil {
		err = os.WriteFile(filepath.Join(s.Lab.Dir(), "backup.key"), []byte(key.String()), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	s.url = s.server.Location("etcd").String()
	s.env = append(fakes3.Env(), "ELASTIC_ETCD_SNAPSHOT_RECIPIENT="+key.Recipient().String(), "ELASTIC_ETCD_SNAPSHOT_DIR=snapshots", "ELASTIC_ETCD_LANDLOCK=yes")
	return s
}

// run runs a command on a host or, if h is nil, on the operator's machine.
func (s *bucketBackup) run(h *cluster.Host, args ...string) cluster.Result {
	s.Helper()
	return s.Lab.ElasticRun(cluster.Command{Args: slices.Concat(s.Flags(h), args), Env: s.env})
}

func (s *bucketBackup) failAndRecover(failing, other *cluster.Host) {
	metrics := s.TempDir()
	save := []string{"snapshot", "save", "--metrics-dir=" + metrics}
	neverUploaded := func() bool {
		return strings.HasSuffix(s.ReadFile(filepath.Join(metrics, "elastic-etcd-upload.prom")), " 0")
	}

	failure := fmt.Sprintf("the upload of a snapshot from %s failed", failing.Name)

	s.server.SetFault(fakes3.Status(http.StatusForbidden, "AccessDenied"))
	s.Want(s.run(failing, save...), 75, "was saved, but", "HTTP 403")
	s.server.SetFault(nil)
	s.Want(s.run(other, "snapshot", "save"), 0)
	for _, command := range []string{"status", "doctor"} {
		if r := s.run(nil, command); !strings.Contains(r.Stdout+r.Stderr, failure) || !neverUploaded() {
			s.Errorf("after the failure: %s", r)
		}
	}

	s.Want(s.run(failing, save...), 0)
	for _, command := range []string{"status", "doctor"} {
		if r := s.run(nil, command); strings.Contains(r.Stdout+r.Stderr, "upload of") || neverUploaded() {
			s.Errorf("after the success: %s", r)
		}
	}

	s.Want(s.run(nil, "snapshot", "save"), 0, "uploaded etcd-")
	s.Want(s.run(nil, "snapshot", "check", "--identity=backup.key", s.url), 0, "is complete")
	if m := s.latest(); !m.Quorum {
		s.Errorf("the manifest denies the quorum: %+v", m)
	}

	withoutSecret := func(url string) cluster.Result {
		return s.Lab.ElasticRun(cluster.Command{Args: []string{"snapshot", "check", "--identity=backup.key", url}, Env: s.env})
	}

	s.Want(withoutSecret(s.url), 78, "cannot be verified without the cluster's secret")
	s.Want(withoutSecret(s.latest().Location()), 0, "is not verified", "is complete")
}

func (s *bucketBackup) store() *bucket.Store {
	at, err := bucket.Parse(s.url)
	if err != nil {
		s.Fatal(err)
	}
	return s.server.Store(s, at.Prefix)
}

func (s *bucketBackup) remote() backup.Catalog {
	cas, err := secret.ReadFile(s.Secret)
	if err != nil {
		s.Fatal(err)
	}
	return backup.Catalog{Stores: []backup.Store{backup.BucketOfToken(s.store())}, Keys: cas.SigningKeys()}
}

func (s *bucketBackup) latest() backup.Choice {
	s.Helper()
	latest, err := s.remote().Choose(s.Context(), "", snapcatalog.Query{})
	if err != nil {
		s.Fatal(err)
	}
	return latest
}

// restoreAfterRotation restores on a host whose secret has signed no snapshot.
func (s *bucketBackup) restoreAfterRotation(h *cluster.Host) {
	util, err := etcds.EtcdutlFor(h.Version)
	if err != nil {
		s.Fatal(err)
	}
	former := s.Secret
	s.Secret = s.NewSecret("next.secret")
	restore := []string{"restore", "--identity=backup.key", "--etcdutl=" + util, "--etcd-version=" + h.Version, s.url}
	s.Want(s.run(h, restore...), 78, "cannot be verified", "--former-secret-file")
	s.Want(s.run(h, append(restore, "--former-secret-file="+former)...), 0)
	s.startAndWaitForLastWrite(h)
}

func (s *bucketBackup) startAndWaitForLastWrite(h *cluster.Host) {
	s.StartEtcd(h, s.Want(s.run(h, "-o=flags", "--etcd-version="+h.Version), 0).Stdout)
	admin := s.Admin(h)
	s.Lab.WaitFor("the last write", func(ctx context.Context) error {
		res, err := admin.Get(ctx, "/app/last")
		if err == nil && res.Count != 1 {
			err = fmt.Errorf("got %d keys", res.Count)
		}
		return err
	})
}
