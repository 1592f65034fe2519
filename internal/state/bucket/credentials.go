package bucket

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/ssocreds"
	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/certfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/tty"
)

// DefaultCredentialsFile has the keys of a host, in the format of ~/.aws/credentials. They are kept apart from the other
// settings, which etcd inherits.
const DefaultCredentialsFile = "/etc/elastic-etcd/bucket-credentials"

// Config says how to log in to a store. The AWS SDK interprets the variables and the files.
type Config struct {
	Env  environ.Vars
	Root string // the directory that contains /etc, or "" for /
}

// ReadKeys returns the long-term keys of the default profile in a file with the format of ~/.aws/credentials.
func ReadKeys(file string) (accessKeyID, secretAccessKey string, err error) {
	if _, err := boundedfile.Read(file); err != nil {
		return "", "", err
	}
	p := sharedFiles{credentials: file, profileName: "default"}.without(loginSettings).profile()
	switch {
	case p == nil || !p.Credentials.HasKeys():
		return "", "", fmt.Errorf("%s has no section [default] with aws_access_key_id and aws_secret_access_key", file)
	case p.Credentials.SessionToken != "":
		return "", "", fmt.Errorf("%s has a session token, so its keys will expire", file)
	}
	return p.Credentials.AccessKeyID, p.Credentials.SecretAccessKey, nil
}

// Files returns the files that a Store may read. See also PrepareSandbox.
func (c Config) Files() []string {
	shared := c.sharedFiles()
	files := []string{c.hostFile(), shared.credentials, shared.config}
	for _, name := range []string{"AWS_CA_BUNDLE", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"} {
		files = append(files, c.Env.Get(name))
	}
	for p := shared.profile(); p != nil; p = p.Source {
		files = append(files, p.CustomCABundle, p.WebIdentityTokenFile)
	}
	return files
}

// withoutUnneeded returns the variables and the files for the SDK. They lack the settings on which it would fail although the
// store does not need them: a missing profile or web identity if the keys come from elsewhere, and unusable CAs without TLS.
func (c Config) withoutUnneeded(at Location) (Config, sharedFiles) {
	files := c.sharedFiles()
	overrides := environ.Vars{"AWS_DEFAULT_PROFILE=" + files.profileName}
	hasProfiles := slices.ContainsFunc([]string{c.hostFile(), files.credentials, files.config}, isReadable)
	needsProfile := hasProfiles && c.Env.Get("AWS_ACCESS_KEY_ID") == ""
	if !needsProfile && files.profile() == nil {
		// Without the files, the default profile cannot take the place of the missing one, and redirect the requests.
		overrides = append(overrides, "AWS_PROFILE=")
		files = sharedFiles{}
	}

	p := cmp.Or(files.profile(), &config.SharedConfig{})
	hasWebIdentity := c.Env.Get("AWS_ROLE_ARN") != "" && isReadable(c.Env.Get("AWS_WEB_IDENTITY_TOKEN_FILE"))
	if p.Credentials.HasKeys() && !hasWebIdentity {
		overrides = append(overrides, "AWS_WEB_IDENTITY_TOKEN_FILE=")
	}

	endpoint := cmp.Or(at.WithDefaults(c.Env).Endpoint, p.Services.ServiceValues["s3"]["endpoint_url"], p.BaseEndpoint)
	if strings.HasPrefix(strings.ToLower(endpoint), "http://") && c.checkCAs(files) != nil {
		overrides = append(overrides, "AWS_CA_BUNDLE=")
		files = files.without("ca_bundle")
	}

	c.Env = slices.Concat(overrides, c.Env, c.loginEndpoints(p))
	return c, files
}

func isReadable(file string) bool {
	_, err := boundedfile.Read(file)
	return err == nil
}

// checkCAs exists because the SDK's error names neither the setting nor the file.
func (c Config) checkCAs(files sharedFiles) error {
	p := cmp.Or(files.profile(), &config.SharedConfig{})
	if file := cmp.Or(c.Env.Get("AWS_CA_BUNDLE"), p.CustomCABundle); file != "" {
		if err := certfile.AddCAs(x509.NewCertPool(), file); err != nil {
			return fmt.Errorf("ca_bundle or AWS_CA_BUNDLE: %w", err)
		}
	}
	return nil
}

// Regular expressions for the names of settings in a profile.
const (
	// tuningSettings are of no use to a Store, and the SDK rejects values that the AWS CLI accepts, such as retry_mode = legacy.
	tuningSettings = `retry_mode|max_attempts|defaults_mode|\w+_(checksum|compression)\w*|account_id_endpoint_mode|disable_clock_skew_correction`
	// loginSettings name other sources of keys than the profile itself.
	loginSettings = `role_arn|source_profile|web_identity_token_file|(credential|sso|ec2_metadata)_\w+`
)

// sharedFiles are the two files in which AWS's tools look for a profile. Either may be "".
type sharedFiles struct {
	credentials, config string
	profileName         string
	hidden              []string // the settings that the SDK does not get, in addition to tuningSettings
}

func (f sharedFiles) without(settings string) sharedFiles {
	f.hidden = append(slices.Clip(f.hidden), settings)
	return f
}

func (c Config) hostFile() string { return filepath.Join("/", c.Root, DefaultCredentialsFile) }

// sharedFiles takes the keys from the default profile if the obsolete AWS_DEFAULT_PROFILE names no usable one.
func (c Config) sharedFiles() sharedFiles {
	f := c.filesOf(cmp.Or(c.Env.Get("AWS_PROFILE"), c.Env.Get("AWS_DEFAULT_PROFILE"), "default"))
	if f.profile() == nil && c.Env.Get("AWS_ACCESS_KEY_ID") == "" {
		return c.filesOf(cmp.Or(c.Env.Get("AWS_PROFILE"), "default"))
	}
	return f
}

// filesOf ignores ~/.aws if the host's file has the profile, so that a command in root's shell logs in as the units do.
func (c Config) filesOf(profile string) sharedFiles {
	f := sharedFiles{credentials: c.hostFile(), profileName: profile}
	if home := c.Env.Get("HOME"); home != "" && f.without(loginSettings).profile() == nil {
		f.credentials = filepath.Join(home, ".aws", "credentials")
		f.config = filepath.Join(home, ".aws", "config")
	}
	f.credentials = cmp.Or(c.Env.Get("AWS_SHARED_CREDENTIALS_FILE"), f.credentials)
	f.config = cmp.Or(c.Env.Get("AWS_CONFIG_FILE"), f.config)
	own := cmp.Or(f.without(loginSettings).profile(), &config.SharedConfig{})
	if own.Credentials.HasKeys() && f.profile() == nil { // the remains of another login must not block these keys
		return f.without(loginSettings)
	}
	return f
}

// profile returns the selected profile, or nil if it is missing or invalid.
func (f sharedFiles) profile() *config.SharedConfig {
	files, release := f.open()
	defer release()
	p, err := config.LoadSharedConfigProfile(context.Background(), f.profileName, func(o *config.LoadSharedConfigOptions) { *o = files })
	if err != nil {
		return nil
	}
	return &p
}

// open returns the paths for the SDK. The credentials file may also have the sections of a config file, so that a host needs only one.
func (f sharedFiles) open() (files config.LoadSharedConfigOptions, release func()) {
	hidden := regexp.MustCompile(`(?im)^[ \t]*(` + strings.Join(f.without(tuningSettings).hidden, "|") + `)[ \t]*[=:].*`)
	keys, releaseKeys := withoutLines(f.credentials, hidden)
	settings, releaseSettings := withoutLines(f.config, hidden)
	return config.LoadSharedConfigOptions{CredentialsFiles: []string{keys}, ConfigFiles: []string{settings, keys}}, func() {
		releaseKeys()
		releaseSettings()
	}
}

// withoutLines returns the path of a copy in memory if a file has hidden lines, because the SDK accepts only paths. It also
// decodes a file from Windows, because after a byte order mark the SDK would skip the first section.
func withoutLines(file string, hidden *regexp.Regexp) (path string, release func()) {
	original, _ := boundedfile.Read(file) // the SDK takes an unreadable file for an empty one
	content := hidden.ReplaceAll(boundedfile.Decode(original), nil)
	if bytes.Equal(content, original) {
		return file, func() {}
	}
	fd, err := unix.MemfdCreate("profiles", unix.MFD_CLOEXEC)
	if err != nil {
		return file, func() {}
	}
	_, _ = unix.Write(fd, content) // after a failure, the keys are reported as missing
	return fmt.Sprintf("/proc/self/fd/%d", fd), func() { _ = unix.Close(fd) }
}

const noMetadata = "AWS_EC2_METADATA_DISABLED"

var exporting sync.Mutex

// export makes the AWS_* variables of this process equal to those of c, until restore is called. The SDK reads them
// only from the process's environment, whereas c also has those of the host's configuration, and may lack those of the
// shell on purpose. AWS_EC2_METADATA_DISABLED keeps its value unless c sets it too. A value that the SDK cannot parse
// is left out, because the AWS CLI accepts more, such as 0 for false.
func (c Config) export() (restore func()) {
	exporting.Lock()
	before := environ.Vars(os.Environ())
	var accepted environ.Vars
	for _, kv := range slices.Concat(c.Env, environ.Vars{noMetadata + "=" + before.Get(noMetadata)}) {
		if !strings.HasPrefix(kv, "AWS_") {
			continue
		}
		setAWSVariables(environ.Vars{kv})
		if _, err := config.NewEnvConfig(); err == nil {
			accepted = append(accepted, kv)
		}
	}

	setAWSVariables(accepted)
	return func() {
		setAWSVariables(before)
		exporting.Unlock()
	}
}

// loginEndpoints applies an endpoint for all services to those that issue keys, as the AWS CLI does. The SDK creates their
// clients before it reads that setting, and so would ask AWS for a role of MinIO or Ceph.
func (c Config) loginEndpoints(p *config.SharedConfig) (env environ.Vars) {
	for _, service := range []string{"sts", "sso", "sso_oidc"} {
		endpoint := cmp.Or(c.Env.Get("AWS_ENDPOINT_URL"), p.Services.ServiceValues[service]["endpoint_url"], p.BaseEndpoint)
		env = append(env, "AWS_ENDPOINT_URL_"+strings.ToUpper(service)+"="+endpoint)
	}
	return env
}

func setAWSVariables(env environ.Vars) {
	for _, kv := range append(os.Environ(), env...) {
		name, _, _ := strings.Cut(kv, "=")
		if !strings.HasPrefix(name, "AWS_") {
			continue
		}
		if value := env.Get(name); value != "" {
			_ = os.Setenv(name, value) // fails only for a NUL byte, which no variable can hold
		} else {
			_ = os.Unsetenv(name)
		}
	}
}

var openTerminal = sync.OnceValues(func() (*os.File, error) { return os.OpenFile("/dev/tty", os.O_RDWR, 0) })

// askForMFACode uses the terminal, because standard input and output may carry data.
func askForMFACode() (code string, err error) {
	terminal, err := openTerminal()
	if err != nil {
		return "", fmt.Errorf("mfa_serial needs a terminal: %w", err)
	}
	giveBack := tty.Borrow()
	defer giveBack()

	fmt.Fprint(terminal, "MFA code for AWS: ")
	_, err = fmt.Fscanln(terminal, &code)
	return code, err
}

// retrieveKeys leaves the terminal to a credential_process, which may ask a question.
func retrieveKeys(ctx context.Context, provider aws.CredentialsProvider) (aws.Credentials, error) {
	if aws.IsCredentialsProvider(provider, (*processcreds.Provider)(nil)) {
		giveBack := tty.Borrow()
		defer giveBack()
	}
	return provider.Retrieve(ctx)
}

// explainNoKeys says why a provider has returned no keys.
func (c Config) explainNoKeys(provider aws.CredentialsProvider, err error) error {
	cause := advice.Text(format.Printable(fmt.Sprintf("%.400s", strings.TrimPrefix(err.Error(), "failed to refresh cached credentials, "))))
	switch {
	case strings.Contains(err.Error(), "parse failed of process output"): // the SDK quotes the output, with the keys
		cause = advice.Of("the output of credential_process is not the JSON that AWS specifies")
	case aws.IsCredentialsProvider(provider, (*ssocreds.Provider)(nil)):
		cause = advice.Of("%s; if the session has expired, run: `aws sso login`", cause)
	case aws.IsCredentialsProvider(provider, (*ec2rolecreds.Provider)(nil)): // the end of the SDK's chain
		return fmt.Errorf("%w: %s; the instance has no role either: %s", errNoKeys, c.whereKeysBelong(), format.Printable(innermost(err).Error()))
	}
	return advice.Errorf("%w with the profile %q: %s", errNoKeys, c.sharedFiles().profileName, cause)
}

func (c Config) whereKeysBelong() string {
	file := cmp.Or(c.Env.Get("AWS_SHARED_CREDENTIALS_FILE"), c.hostFile())
	_, err := boundedfile.Read(file)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY or AWS_PROFILE, or put the keys into " + file
	case err != nil:
		return err.Error()
	}
	return fmt.Sprintf("%s has none: it must have the lines [%s], aws_access_key_id = ID and aws_secret_access_key = KEY", file, c.sharedFiles().profileName)
}
