package autoscaling

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	s3 "github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/sttts/elastic-etcd/e2e/harness/minio"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// TestBucketPolicy gives hosts only the permissions of the OpenTofu example, on MinIO. One host bootstraps, repairs the
// token and uploads a snapshot in parts, and another restores it. No request may be denied.
func TestBucketPolicy(t *testing.T) {
	g := newMinIOGroup(t, 1)
	store, proxy, token := g.store, g.proxy, g.token
	waitForObject := func(name string) {
		g.waitFor(name, func() error {
			_, err := store.Root.StatObject(t.Context(), minio.Bucket, token.Prefix+"/"+name, s3.StatObjectOptions{})
			return err
		})
	}

	g.launch(1)
	first := g.hosts[0]
	waitForObject("cluster.json")
	if err := store.Root.RemoveObject(t.Context(), minio.Bucket, token.Prefix+"/token.json", s3.RemoveObjectOptions{}); err != nil {
		t.Fatal(err)
	}

	first.Run("systemctl", "start", "--no-block", "elastic-etcd-maintain.service")
	waitForObject("token.json")
	systemd.RetryScript(first, "AWS_EC2_METADATA_DISABLED=true elastic-etcd snapshot save --frequent | grep unchanged")
	const etcdctl = `eval "$(elastic-etcd client env)"; etcdctl --dial-timeout=30s --command-timeout=30s `
	first.Shell(`for i in $(seq 20); do head -c 1000000 /dev/urandom | (` + etcdctl + `put big/$i); done`)
	g.terminate(first)
	if parts := proxy.parts.Load(); parts < 2 {
		t.Fatalf("the last voter has uploaded %d parts", parts)
	}

	proxy.isHeartbeatOld.Store(true)

	g.launch(1)
	second := g.hosts[0]
	if _, err := g.ask("restore --remote --identity etcd-backup.key --yes"); err != nil {
		t.Fatal(err)
	}

	if keys := strings.Fields(second.Shell(etcdctl + "get --prefix --keys-only big/")); len(keys) != 20 {
		t.Errorf("the restored cluster has the keys %q", keys)
	}

	wantDenied(t, store, g.hostKeys, token.Prefix)
}

// minIOGroup is a group whose hosts have only the permissions of the OpenTofu example.
type minIOGroup struct {
	*group
	store *minio.Server
	proxy *forwarder
	token bucket.Location
}

func newMinIOGroup(t *testing.T, size int, flags ...string) minIOGroup {
	g := newOperator(t)
	store := minio.Start(t)
	proxy := g.forwardBucketTo(store)
	g.bucket.GiveKeys(g.operator)
	g.operator.Write(bucket.DefaultCredentialsFile, credentialsFile(store.Env()), 0o600)
	g.bootOperator()
	g.discovery = strings.TrimSpace(g.operator.Shell("AWS_EC2_METADATA_DISABLED=true elastic-etcd discovery new --size " + fmt.Sprint(size) + " --server '" +
		g.bucket.Location("etcd").String() + "' 2>/dev/null"))
	g.userData = g.fillUserData(flags)
	token, err := bucket.Parse(g.discovery)
	if err != nil {
		t.Fatal(err)
	}

	g.hostKeys = store.RoleEnv(t, repo.Template(t, "contrib/opentofu/aws/group/bucket-policy.json.tftpl",
		map[string]string{"partition": "aws", "bucket": minio.Bucket, "prefix": token.Prefix}))
	return minIOGroup{g, store, proxy, token}
}

// forwarder is the state of the proxy in front of MinIO.
type forwarder struct {
	parts          atomic.Int32 // counts the uploaded parts
	isHeartbeatOld atomic.Bool  // until its next write. This spares the test the wait for its expiry
	drops          atomic.Pointer[func(*http.Request) bool]
}

// forwardBucketTo makes MinIO the group's bucket, and fails the test if it denies a request.
func (g *group) forwardBucketTo(store *minio.Server) *forwarder {
	f := &forwarder{}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: store.Root.EndpointURL().Host}) // keeps the signed header Host
	proxy.ModifyResponse = func(r *http.Response) error {
		if r.StatusCode == http.StatusForbidden {
			g.Errorf("MinIO has denied %s %s", r.Request.Method, r.Request.URL)
		}
		if r.StatusCode == http.StatusOK && r.Request.URL.Query().Has("partNumber") {
			f.parts.Add(1)
		}
		if strings.HasSuffix(r.Request.URL.Path, "/cluster.json") && f.isHeartbeatOld.Load() {
			f.isHeartbeatOld.Store(r.Request.Method != http.MethodPut)
			r.Header.Set("Last-Modified", time.Now().Add(-time.Hour).UTC().Format(http.TimeFormat))
		}
		return nil
	}

	g.bucket = g.ServeBucket()
	g.bucket.SetFault(func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		if drops := f.drops.Load(); drops != nil && (*drops)(r) {
			panic(http.ErrAbortHandler)
		}
		proxy.ServeHTTP(w, r)
	})

	return f
}

func credentialsFile(keys environ.Vars) string {
	return fmt.Sprintf("[default]\naws_access_key_id = %s\naws_secret_access_key = %s\naws_session_token = %s\n",
		keys.Get("AWS_ACCESS_KEY_ID"), keys.Get("AWS_SECRET_ACCESS_KEY"), keys.Get("AWS_SESSION_TOKEN"))
}

// wantDenied checks what the keys of a host must not allow.
func wantDenied(t *testing.T, store *minio.Server, keys environ.Vars, prefix string) {
	t.Helper()
	host, err := s3.New(store.Root.EndpointURL().Host, &s3.Options{
		Creds:  credentials.NewStaticV4(keys.Get("AWS_ACCESS_KEY_ID"), keys.Get("AWS_SECRET_ACCESS_KEY"), keys.Get("AWS_SESSION_TOKEN")),
		Region: store.Location("").Region,
	})
	if err != nil {
		t.Fatal(err)
	}

	_, overwrite := host.PutObject(t.Context(), minio.Bucket, "packages/etcd/a.deb", strings.NewReader("a"), 1, s3.PutObjectOptions{})
	for what, err := range map[string]error{
		"delete the token": host.RemoveObject(t.Context(), minio.Bucket, prefix+"/token.json", s3.RemoveObjectOptions{}),
		"create a bucket":  host.MakeBucket(t.Context(), "another", s3.MakeBucketOptions{}),
		"write a package":  overwrite,
	} {
		if s3.ToErrorResponse(err).Code != s3.AccessDenied {
			t.Errorf("a host tries to %s, and gets: %v", what, err)
		}
	}
}
