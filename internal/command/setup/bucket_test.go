package setup

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

func TestSnapshotBucketWarnings(t *testing.T) {
	h, server := newHost(t), fakes3.Start(t)
	url := server.Location("etcd").String()
	c := Command{Env: fakes3.Env()}
	want := func(url, text string) {
		t.Helper()
		c.Flags = confwrite.Flags{"snapshot-bucket": url}
		got := fmt.Sprint(c.snapshotBucketWarnings(t.Context(), settings.Settings{Bucket: bucket.Config{Root: h.root}}))
		t.Log(got)
		if !strings.Contains(got, text) || strings.Contains(got, "\n") {
			t.Errorf("want one line with %q", text)
		}
	}

	deny := func(methods string) {
		server.SetFault(func(w http.ResponseWriter, r *http.Request, s3 http.Handler) {
			if strings.Contains(methods, r.Method) {
				fakes3.Status(http.StatusForbidden, "AccessDenied")(w, r, s3)
				return
			}
			s3.ServeHTTP(w, r)
		})
	}

	want("", "[]")
	want("no", "[]")
	want(url, "no keys for the bucket") // although the shell has some
	h.write(bucket.DefaultCredentialsFile, fakes3.CredentialsFile, 0o600)
	want(url, "[]")
	want(strings.Replace(url, fakes3.Bucket, "typo", 1), "NoSuchBucket")
	server.SetFault(fakes3.Status(http.StatusForbidden, "InvalidAccessKeyId"))
	want(url, "InvalidAccessKeyId")
	deny("DELETE")
	want(url, "[]")
	deny("GET")
	want(url, "permission to list (s3:ListBucket) and to read (s3:GetObject);")
	deny("PUT POST")
	want(url, "permission to write (s3:PutObject);")
	c.DryRun = true
	want(url, "[]")

	if left, err := server.Store(t, "").List(t.Context(), 1); err != nil || len(left) > 0 {
		t.Errorf("the bucket has %v: %v", left, err)
	}
}
