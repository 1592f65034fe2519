package bucket_test

import (
	"crypto/sha1"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

const hostFile = bucket.DefaultCredentialsFile

type files map[string]string

// machine writes files into a directory that is both / and the home. Its variables lead to a mock of AWS's services for keys.
func machine(t *testing.T, variables string, content files) bucket.Config {
	mock := httptest.NewServer(http.HandlerFunc(serveKeys))
	t.Cleanup(mock.Close)
	root := t.TempDir()
	t.Setenv("HOME", root)
	expand := strings.NewReplacer("~", root, "MOCK", mock.URL).Replace
	for name, text := range content {
		write(t, filepath.Join(root, name), expand(text))
	}
	variables += " HOME=~ AWS_EC2_METADATA_SERVICE_ENDPOINT=MOCK AWS_EC2_METADATA_DISABLED=false AWS_ENDPOINT_URL=MOCK HTTPS_PROXY=http://127.0.0.1:1"
	return bucket.Config{Env: strings.Fields(expand(variables)), Root: root}
}

func write(t *testing.T, file, text string) {
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func serveKeys(w http.ResponseWriter, r *http.Request) {
	switch {
	case strings.HasSuffix(r.URL.Path, "/role"):
		fmt.Fprint(w, `{"Code": "Success", "AccessKeyId": "role-id", "SecretAccessKey": "hunter2", "Token": "t", "Expiration": "2100-01-01T00:00:00Z"}`)
	case r.Header.Get("X-Amz-Sso_bearer_token") == "session":
		fmt.Fprint(w, `{"roleCredentials": {"accessKeyId": "sso-id", "secretAccessKey": "hunter2", "sessionToken": "t", "expiration": 4102444800000}}`)
	case r.FormValue("Action") == "AssumeRole":
		fmt.Fprint(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>assumed-id</AccessKeyId><SecretAccessKey>hunter2</SecretAccessKey>
			<SessionToken>t</SessionToken><Expiration>2100-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>`)
	default:
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "60")
		fmt.Fprint(w, "role")
	}
}

// nameSigner is a Fault whose error names the access key of the request.
func nameSigner(w http.ResponseWriter, r *http.Request, s3 http.Handler) {
	_, signer, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
	fakes3.Status(http.StatusForbidden, "by "+strings.Split(signer, "/")[0])(w, r, s3)
}

func open(t *testing.T, at bucket.Location, c bucket.Config) *bucket.Store {
	t.Helper()
	s, err := bucket.Open(at, c)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// wantRead expects the error of a read to contain a text, which is "<nil>" for success, and no secret.
func wantRead(t *testing.T, s *bucket.Store, want string) {
	t.Helper()
	_, err := s.Get(t.Context(), "a", 1)
	if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestKeys(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "of-the-process")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hunter2")
	server := fakes3.Start(t)
	server.SetFault(nameSigner)
	const (
		keys    = fakes3.CredentialsFile
		noRole  = "AWS_EC2_METADATA_DISABLED=true"
		process = "[default]\ncredential_process = cat ~/out"
		output  = `{"Version": 1, "AccessKeyId": "process-id", "SecretAccessKey": "hunter2"}`
		role    = "\n[profile p]\nrole_arn = arn:aws:iam::123456789012:role/r\nsource_profile = default"
		sso     = "[default]\nsso_session = s\nsso_account_id = 1\nsso_role_name = r\n[sso-session s]\nsso_region = us-east-1\nsso_start_url = MOCK"
		session = `{"accessToken": "session", "expiresAt": "2100-01-01T00:00:00Z"}`
	)
	for name, c := range map[string]struct {
		variables      string
		files          files
		want           string
		worksInSandbox bool
	}{
		"variables":        {"AWS_ACCESS_KEY_ID=variable-id AWS_SECRET_ACCESS_KEY=hunter2", files{hostFile: process}, "by variable-id", true},
		"one variable":     {"AWS_ACCESS_KEY_ID=variable-id", nil, "the secret key is missing", true},
		"host before home": {"", files{hostFile: keys, ".aws/config": process}, "by test-id", true},
		"from Windows":     {"", files{hostFile: "\ufeff" + strings.ReplaceAll(keys, "\n", "\r\n")}, "by test-id", true},
		"semicolon":        {"", files{hostFile: strings.Replace(keys, "test-id", "a;b", 1)}, "by a;b", true},
		"malformed file":   {noRole, files{hostFile: "[default]\nhunter2\n"}, "it must have the lines", true},
		"missing file":     {noRole + " AWS_SHARED_CREDENTIALS_FILE=/nonexistent", files{hostFile: keys}, "/nonexistent", true},
		"missing profile":  {"AWS_PROFILE=p", files{hostFile: keys}, "AWS_PROFILE", true},
		"unused profile":   {"AWS_PROFILE=p AWS_ACCESS_KEY_ID=variable-id AWS_SECRET_ACCESS_KEY=hunter2", files{hostFile: keys}, "by variable-id", true},
		"no profiles":      {"AWS_PROFILE=p", nil, "by role-id", true},
		"unused CAs":       {"AWS_CA_BUNDLE=/nonexistent", files{hostFile: keys}, "by test-id", true},
		"profile's CAs":    {"", files{hostFile: keys + "ca_bundle = /nonexistent"}, "by test-id", true},
		"old variable":     {"AWS_DEFAULT_PROFILE=p", files{hostFile: keys + role}, "by assumed-id", true},
		"stale variable":   {"AWS_DEFAULT_PROFILE=p", files{hostFile: keys}, "by test-id", true},
		"stale, process":   {"AWS_DEFAULT_PROFILE=p", files{".aws/config": process, "out": output}, "by process-id", false},
		"stale identity":   {"AWS_WEB_IDENTITY_TOKEN_FILE=/nonexistent", files{hostFile: keys}, "by test-id", true},
		"stale SSO":        {"", files{".aws/credentials": keys, ".aws/config": "[default]\nsso_session = gone"}, "by test-id", true},
		"stale source":     {"", files{hostFile: keys + "source_profile = gone"}, "by test-id", true},
		"broken role":      {"AWS_PROFILE=p", files{hostFile: role}, "invalid AWS settings", true},
		"named config":     {"AWS_CONFIG_FILE=~/other", files{"other": keys}, "by test-id", true},
		"instance":         {"", files{".aws/config": "[default]\nregion = us-east-1"}, "by role-id", true},
		"container":        {noRole + " AWS_CONTAINER_CREDENTIALS_FULL_URI=MOCK/role", nil, "by role-id", true},
		"nothing":          {noRole, nil, "set AWS_ACCESS_KEY_ID", true},
		"role":             {"AWS_PROFILE=p", files{".aws/credentials": keys, ".aws/config": role}, "by assumed-id", true},
		"role by process":  {"AWS_PROFILE=p", files{hostFile: process + role, "out": output}, "by assumed-id", false},
		"process":          {"", files{".aws/config": process, "out": output}, "by process-id", false},
		"malformed output": {"", files{".aws/config": process, "out": output + "!"}, "the output of credential_process", false},
		"SSO":              {"", files{".aws/config": sso, fmt.Sprintf(".aws/sso/cache/%x.json", sha1.Sum([]byte("s"))): session}, "by sso-id", true},
		"SSO logged out":   {"", files{".aws/config": sso}, "aws sso login", true},
	} {
		t.Run(name, func(t *testing.T) {
			config := machine(t, c.variables, c.files)
			wantRead(t, open(t, server.Location("etcd"), config), c.want)
			if got := !config.PrepareSandbox().Program; got != c.worksInSandbox {
				t.Errorf("works in a sandbox: %t", got)
			}
		})
	}

	if got := os.Getenv("AWS_ACCESS_KEY_ID"); got != "of-the-process" {
		t.Errorf("the variable of the process has become %q", got)
	}
}

func TestKeysArriveAndChange(t *testing.T) {
	server, config := fakes3.Start(t), machine(t, "AWS_EC2_METADATA_DISABLED=true", nil)
	server.SetFault(nameSigner)
	s := open(t, server.Location("etcd"), config)
	wantRead(t, s, "no keys for the bucket")
	for _, id := range []string{"first", "second"} {
		write(t, config.Root+hostFile, strings.Replace(fakes3.CredentialsFile, "test-id", id, 1))
		wantRead(t, s, "by "+id)
	}
}

func TestEndpointAndRegionOfProfile(t *testing.T) {
	want := bucket.Location{Bucket: fakes3.Bucket, Endpoint: "http://127.0.0.1:1", Region: "eu-west-1"}
	config := machine(t, "AWS_ENDPOINT_URL=", files{".aws/config": "[default]\nregion = eu-west-1\nendpoint_url = " + want.Endpoint})
	s := open(t, bucket.Location{Bucket: fakes3.Bucket}, config)
	if got, err := s.Resolve(t.Context(), s.Location()); err != nil || got != want {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestSettingsThatTheSDKRejects(t *testing.T) {
	server := fakes3.Start(t)
	server.SetFault(nameSigner)
	for _, setting := range []string{
		"retry_mode=legacy", "Retry_Mode=Standard", "max_attempts=", "max_attempts=many", "defaults_mode=other", "defaults_mode=auto",
		"request_checksum_calculation=never", "response_checksum_validation=never", "disable_request_compression=1",
		"request_min_compression_size_bytes=1MB", "account_id_endpoint_mode=DISABLED", "disable_clock_skew_correction=no",
		"use_fips_endpoint=0", "use_fips_endpoint=true", "use_dualstack_endpoint=no", "s3_use_arn_region=1", "ec2_metadata_v1_disabled=1",
		"ec2_metadata_service_endpoint_mode=v4", "ignore_configured_endpoint_urls=0", "auth_scheme_preference=sigv4a", "services=gone",
		"ca_bundle=/dev/null", "region=zone:placement",
	} {
		t.Run(setting, func(t *testing.T) {
			name, value, _ := strings.Cut(setting, "=")
			line := name + " = " + value + "\r\n"
			for _, config := range []bucket.Config{
				machine(t, "AWS_"+strings.ToUpper(name)+"="+value, files{hostFile: fakes3.CredentialsFile}),
				machine(t, "", files{hostFile: fakes3.CredentialsFile + line}),
				machine(t, "", files{".aws/credentials": fakes3.CredentialsFile, ".aws/config": "[default]\n  " + line}),
			} {
				wantRead(t, open(t, bucket.Location{Bucket: fakes3.Bucket, Endpoint: server.Endpoint}, config), "by test-id")
			}
		})
	}
}
