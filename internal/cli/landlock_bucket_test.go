package cli

import (
	"crypto/sha1"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestBucketLoginUnderLandlock checks which commands keep their sandbox, and that status can still log in.
func TestBucketLoginUnderLandlock(t *testing.T) {
	needsLandlock(t)
	if _, err := exec.LookPath("script"); err != nil {
		t.Skip("NOT TESTED: needs script, which is part of util-linux")
	}

	t.Parallel()
	const (
		process = "credential_process = touch ~/cache && cat ~/keys"
		sso     = "sso_session = s\nsso_account_id = 1\nsso_role_name = r\n[sso-session s]\nsso_region = us-east-1\nsso_start_url = http://127.0.0.1:1"
		mfa     = "mfa_serial = serial-1234\nrole_arn = arn:aws:iam::123456789012:role/r\nsource_profile = b\n" +
			"[profile b]\naws_access_key_id = a\naws_secret_access_key = b"
		expired = `{"accessToken": "old", "expiresAt": "2000-01-01T00:00:00Z", "refreshToken": "r", "clientId": "i", "clientSecret": "s"}`
	)
	for name, c := range map[string]struct {
		profile                       string
		validFor                      time.Duration
		confinesCheck, confinesOthers bool
	}{
		"SSO":              {sso, 0, true, true},
		"MFA":              {mfa, 0, true, true},
		"program":          {process, time.Hour, true, false},
		"short-lived keys": {process, 2 * time.Minute, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mock, home := httptest.NewServer(http.HandlerFunc(serveLogin)), t.TempDir()
			defer mock.Close()
			keys := fmt.Sprintf(`{"Version": 1, "AccessKeyId": "issued", "SecretAccessKey": "s", "Expiration": %q}`, time.Now().Add(c.validFor).Format(time.RFC3339))
			session := fmt.Sprintf("%s/.aws/sso/cache/%x.json", home, sha1.Sum([]byte("s")))
			self, err := os.Executable()
			err = errors.Join(err, os.Symlink(self, home+"/confined"), os.Symlink(self, home+"/intruder"), os.MkdirAll(filepath.Dir(session), 0o700))
			for file, text := range map[string]string{home + "/.aws/config": "[default]\n" + c.profile, home + "/keys": keys, session: expired} {
				err = errors.Join(err, os.WriteFile(file, []byte(text), 0o600))
			}

			if err != nil {
				t.Fatal(err)
			}

			run := func(line string) string {
				cmd := exec.CommandContext(t.Context(), "script", "-qc", line, os.DevNull) // for a terminal
				cmd.Dir, cmd.Stdin = home, strings.NewReader("123456\n")
				cmd.Env = []string{"HOME=" + home, "ELSEWHERE=" + home, "PATH=" + os.Getenv("PATH"), "AWS_EC2_METADATA_DISABLED=true", "AWS_ENDPOINT_URL=" + mock.URL,
					"ELASTIC_ETCD_LANDLOCK=yes", "ELASTIC_ETCD_HISTORY_DIR=no", "ELASTIC_ETCD_DEAD_AFTER=200ms"}
				out, err := cmd.CombinedOutput()
				return fmt.Sprint(string(out), err)
			}

			const token = " --discovery=s3://tokens/etcd/1-c6aa0fc3271acdf4bb42ce23f728353e"
			if out := run("./confined status --config=no --timeout=5s" + token); !strings.Contains(out, "LoggedIn") {
				t.Errorf("status has not logged in: %s", out)
			}

			for line, want := range map[string]bool{
				"status --can-stop --config=no" + token:               c.confinesCheck,
				"status --config=no" + token:                          c.confinesOthers,
				"-name=n1 -data-dir=data -etcd-version=3.6.0" + token: c.confinesOthers,
			} {
				if out := run("./intruder " + line + " --timeout=300ms"); strings.Contains(out, "bind ") != want {
					t.Errorf("%s: want a sandbox: %t, got: %s", line, want, out)
				}
			}
		})
	}
}

// serveLogin is a mock of SSO and STS, and of a store whose error shows that a request had the issued keys.
func serveLogin(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path == "/token":
		fmt.Fprint(w, `{"accessToken": "renewed", "expiresIn": 3600}`)
	case r.Header.Get("X-Amz-Sso_bearer_token") == "renewed":
		fmt.Fprint(w, `{"roleCredentials": {"accessKeyId": "issued", "secretAccessKey": "s", "sessionToken": "t", "expiration": 4102444800000}}`)
	case r.FormValue("TokenCode") == "123456":
		fmt.Fprint(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>issued</AccessKeyId><SecretAccessKey>s</SecretAccessKey>
			<SessionToken>t</SessionToken><Expiration>2100-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>`)
	case strings.Contains(r.Header.Get("Authorization"), "Credential=issued/"):
		http.Error(w, "<Error><Code>LoggedIn</Code></Error>", http.StatusBadRequest)
	default:
		w.WriteHeader(http.StatusForbidden)
	}
}
