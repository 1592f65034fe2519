package cli

import (
	"net/http"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

func TestTokenInBucket(t *testing.T) {
	s3 := fakes3.Start(t)
	env := append(fakes3.Env(), "AWS_ENDPOINT_URL="+s3.Endpoint, "AWS_REGION=eu-west-1")
	create := []string{"discovery", "new", "--server=s3://backups/etcd/", "--size=5"}
	token := strings.TrimSpace(want(t, 0, "", env, create...))
	if !strings.HasPrefix(token, "s3://backups/etcd/5-") || !strings.HasSuffix(token, "?endpoint="+s3.Endpoint+"&region=eu-west-1") {
		t.Errorf("the token is %s", token)
	}

	want(t, 75, "has not been bootstrapped: 0 of 5", fakes3.Env(), "status", "--discovery="+token, "--group", "--json")
	want(t, 0, "", fakes3.Env(), "discovery", "gc", token)
	want(t, 2, "deletes nothing in a bucket", env, "discovery", "delete", token)
	want(t, 2, "not the whole URL of a token", env, "status", "--discovery=s3://backups/etcd")
	want(t, 2, "do not apply to a token in a bucket", env, append(create, "--v2")...)
	want(t, 78, "NoSuchBucket", env, "discovery", "new", "--server=s3://missing")
	want(t, 78, "no keys for the bucket", []string{"AWS_EC2_METADATA_DISABLED=true"}, "discovery", "new", "--server="+s3.Location("etcd").String())

	s3.SetFault(fakes3.Status(http.StatusForbidden, "AccessDenied"))
	want(t, 75, "permissions for the bucket; if the token is missing", fakes3.Env(), "status", "--discovery="+token, "--group", "--json")
	s3.SetFault(fakes3.Status(http.StatusServiceUnavailable, "SlowDown"))
	want(t, 75, "SlowDown", env, create...)
	s3.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		r.Header.Del("If-Match")
		server.ServeHTTP(w, r)
	})

	want(t, 78, "does not enforce conditional writes", env, create...)
}

// TestBucketInConfiguration expects the settings of a bucket to work in a host's configuration, and its keys to be reported.
func TestBucketInConfiguration(t *testing.T) {
	s3 := fakes3.Start(t)
	token := want(t, 0, "", fakes3.Env(), "discovery", "new", "--server="+s3.Location("etcd").String())
	const member = "ETCD_NAME=a\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.1:1\n"
	const key = "AWS_SECRET_ACCESS_KEY=hidden\n"
	inBucket := member + "ELASTIC_ETCD_DISCOVERY=" + token + "AWS_EC2_METADATA_DISABLED=true\nELASTIC_ETCD_SNAPSHOT_BUCKET=no\n"
	behindProxy := strings.Replace(inBucket, s3.Endpoint, "http://store.invalid", 1) + "HTTP_PROXY=" + s3.Endpoint + "\n"
	for _, c := range []struct {
		conf, command string
		code          int
		says          string
	}{
		{inBucket, "check-config", 0, "is valid"},
		{behindProxy, "check-config", 0, "is valid"},
		{behindProxy + "AWS_CONFIG_FILE=$DIR/keys\n", "status", 75, "0 of 3 initial members"},
		{inBucket + key, "check-config", 78, ":6: AWS_SECRET_ACCESS_KEY would be passed on to etcd"},
		{inBucket + "AWS_SHARED_CREDENTIALS_FILE=$DIR/keys\n", "status", 75, "0 of 3 initial members"},
	} {
		root := configuredHost(t, map[string]string{"proc/cmdline": "", confFile: c.conf, "keys": fakes3.CredentialsFile})
		code, stdout, stderr := onHost(t, root, environ.Vars{"AWS_EC2_METADATA_DISABLED=true"}, c.command)
		if out := stdout + stderr; code != c.code || !strings.Contains(out, c.says) || strings.Contains(out, "hidden") {
			t.Errorf("%s with %q: exit code %d: %s", c.command, c.conf, code, out)
		}
	}
}
