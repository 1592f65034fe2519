// Package environ reads the environment variables of one run. Commands get them as a value, so
// that tests can run side by side, and so that untrusted variables can be dropped.
package environ

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// Vars holds variables as NAME=value. If a name occurs twice, the first one counts, as in
// os.Getenv.
type Vars []string

// Lookup returns the value of a variable, and whether it is set. It skips an empty switch.
func (v Vars) Lookup(name string) (value string, found bool) {
	for _, kv := range v {
		if value, found := strings.CutPrefix(kv, name+"="); found && !IsEmptySwitch(name, value) {
			return value, true
		}
	}
	return "", false
}

// Get returns the value of a variable, "" if it is not set.
func (v Vars) Get(name string) string {
	value, _ := v.Lookup(name)
	return value
}

// Prefix starts the name of every variable of elastic-etcd.
const Prefix = "ELASTIC_ETCD_"

// Password is the variable with the password of --user. It exists because other users can read a
// command line such as --user=NAME:PASSWORD.
const Password = "ELASTIC_ETCD_PASSWORD"

// DiscoverySecret is the variable with the admin secret of a token, an alternative to
// --secret-file.
const DiscoverySecret = "ELASTIC_ETCD_DISCOVERY_SECRET"

// IsBucketSetting reports whether a variable says how to reach a bucket, and is not secret.
func IsBucketSetting(name string) bool {
	return slices.Contains([]string{
		"AWS_REGION", "AWS_DEFAULT_REGION", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AWS_CA_BUNDLE", "AWS_PROFILE",
		"AWS_SHARED_CREDENTIALS_FILE", "AWS_EC2_METADATA_DISABLED", "AWS_EC2_METADATA_SERVICE_ENDPOINT",
		"AWS_CONFIG_FILE", "AWS_ENDPOINT_URL_STS", "AWS_USE_DUALSTACK_ENDPOINT", "AWS_USE_FIPS_ENDPOINT",
	}, name)
}

// IsProxySetting reports whether a variable selects an HTTP proxy. Its value may contain a password.
func IsProxySetting(name string) bool {
	return slices.Contains([]string{"HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY", "https_proxy", "http_proxy", "no_proxy"}, name)
}

// IsConnectionSetting reports whether a host's configuration may set a variable, although it has neither our prefix nor etcd's.
func IsConnectionSetting(name string) bool { return IsBucketSetting(name) || IsProxySetting(name) }

// IsBucketKey reports whether a variable holds a part of the keys for a bucket.
func IsBucketKey(name string) bool {
	return slices.Contains([]string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"}, name)
}

// OfFlag returns the variable that sets a flag: ELASTIC_ETCD_DATA_DIR for data-dir.
func OfFlag(flag string) string { return Prefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_")) }

// WithoutEtcdSettings returns the variables that neither etcd nor elastic-etcd reads. The result is never nil, because
// os/exec would then pass on the whole environment.
func (v Vars) WithoutEtcdSettings() Vars {
	return slices.DeleteFunc(append(Vars{}, v...), func(kv string) bool { return strings.HasPrefix(kv, Prefix) || strings.HasPrefix(kv, "ETCD_") })
}

// InFile adds to a hint the names that its flags have in the host's configuration file. They come first, because a hint may
// end with a command.
func InFile(hint advice.Advice) advice.Advice {
	var names []string
	for _, flag := range hint.Flags() {
		if name := OfFlag(flag); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return hint
	}
	return hint.WithPreface("flags are set in /etc/elastic-etcd/elastic-etcd.conf: " + strings.Join(names, ", "))
}
