package snapshots

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

// TestRetryAfterFailedLogin: the source of the keys fails during the first attempt, and would work in the second.
func TestRetryAfterFailedLogin(t *testing.T) {
	const (
		instance = "ec2_metadata_service_endpoint = MOCK"
		role     = "role_arn = arn:aws:iam::123456789012:role/r\nsource_profile = base\n[profile base]\naws_access_key_id = a\naws_secret_access_key = b"
		banned   = instance + "\n# with AWS_EC2_METADATA_DISABLED=true"
		noAnswer = 0
	)
	for name, c := range map[string]struct {
		profile, vendor string
		status          int
		isRetried       bool
	}{
		"STS is busy":                    {role, "", 503, true},
		"STS is down":                    {role, "", noAnswer, true},
		"STS refuses":                    {role, "", 403, false},
		"the metadata service is busy":   {instance, "Amazon EC2", 503, true},
		"the metadata token is missing":  {instance, "Amazon EC2", 401, true},
		"the metadata service is down":   {instance, "Amazon EC2", noAnswer, true},
		"the instance has no role":       {instance, "Amazon EC2", 404, false},
		"the host is not an instance":    {instance, "QEMU", noAnswer, false},
		"the metadata service is banned": {banned, "Amazon EC2", noAnswer, false},
		"the program fails":              {"credential_process = cat ROOT/keys", "", noAnswer, true},
		"the program is missing":         {"credential_process = ROOT/missing", "", noAnswer, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var attempts atomic.Int32
			mock := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case attempts.Load() > 1:
					serveKeys(w, r)
				case c.status == noAnswer:
					panic(http.ErrAbortHandler)
				default:
					w.WriteHeader(c.status)
				}
			}))

			defer mock.Close()
			root := t.TempDir()
			profile := "[default]\n" + strings.NewReplacer("MOCK", mock.URL, "ROOT", root).Replace(c.profile)
			env := []string{"AWS_CONFIG_FILE=" + root + "/config", "AWS_ENDPOINT_URL=" + mock.URL, fmt.Sprint("AWS_EC2_METADATA_DISABLED=", c.profile != instance)}
			store, err := bucket.Open(fakes3.Start(t).Location("etcd"), bucket.Config{Env: env, Root: root})
			if err != nil {
				t.Fatal(err)
			}

			writeFile(t, root+"/config", profile)
			writeFile(t, root+"/sys/class/dmi/id/sys_vendor", c.vendor)
			log, _ := logtest.NewNullLogger()
			err = (&Last{Job: &Job{Log: log}}).retry(t.Context(), time.Now().Add(time.Minute), func() error {
				attempts.Add(1)
				defer writeFile(t, root+"/keys", keysAsJSON)
				return store.UploadStream(t.Context(), "snapshot", strings.NewReader("data"), 4, new(atomic.Int64))
			})

			if (attempts.Load() > 1) != c.isRetried || (err == nil) != c.isRetried {
				t.Errorf("after %d attempts: %v", attempts.Load(), err)
			}
		})
	}
}

// keysAsJSON suits both a credential_process and the metadata service.
const keysAsJSON = `{"Version": 1, "Code": "Success", "AccessKeyId": "a", "SecretAccessKey": "b", "Expiration": "2100-01-01T00:00:00Z"}`

func serveKeys(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.FormValue("Action") == "AssumeRole":
		fmt.Fprint(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>a</AccessKeyId><SecretAccessKey>b</SecretAccessKey>
			<SessionToken>t</SessionToken><Expiration>2100-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>`)
	case strings.HasSuffix(r.URL.Path, "/role"):
		fmt.Fprint(w, keysAsJSON)
	default:
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "60")
		fmt.Fprint(w, "role")
	}
}

func writeFile(t *testing.T, file, text string) {
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}
