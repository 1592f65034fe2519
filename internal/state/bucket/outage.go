package bucket

import (
	"cmp"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/ssocreds"

	"github.com/sttts/elastic-etcd/boundedfile"
)

// loginOutage marks a failed login that may succeed later.
type loginOutage struct{ error }

func (e loginOutage) Unwrap() error { return e.error }

// IsLoginOutage reports whether the host has a source of keys that may be down only for a while. The cause may also be a
// mistake, so IsFinal is true as well. A caller that would lose data should try again all the same.
func IsLoginOutage(err error) bool {
	_, is := errors.AsType[loginOutage](err)
	return is
}

// mayRecover returns false only if the source of the keys is missing, or has refused them.
func (c Config) mayRecover(provider aws.CredentialsProvider, err error) bool {
	const notExecutable, notFound = 126, 127 // exit statuses of the shell that runs a credential_process
	if exited, is := errors.AsType[*exec.ExitError](err); is {
		return exited.ExitCode() != notExecutable && exited.ExitCode() != notFound
	}
	// HTTP 401 is not a refusal, because the metadata service sends it if the SDK's request for a token has timed out.
	if status := answerOf(err).status; status == http.StatusForbidden || status == http.StatusNotFound {
		return false
	}
	if aws.IsCredentialsProvider(provider, (*ec2rolecreds.Provider)(nil)) { // the end of the SDK's chain
		return c.hasMetadataService()
	}
	_, isLoggedOut := errors.AsType[*ssocreds.InvalidTokenError](err)
	return !isLoggedOut && !errors.Is(err, fs.ErrNotExist)
}

// hasMetadataService distinguishes a service that does not answer from one that does not exist, as on a host outside EC2.
func (c Config) hasMetadataService() bool {
	if strings.EqualFold(cmp.Or(c.Env.Get(noMetadata), os.Getenv(noMetadata)), "true") {
		return false
	}
	namesAmazon := func(field string) bool {
		value, _ := boundedfile.Read(filepath.Join("/", c.Root, "sys/class/dmi/id", field))
		return strings.Contains(strings.ToLower(string(value)), "amazon")
	}
	isEC2 := namesAmazon("sys_vendor") || namesAmazon("bios_version") // on Nitro and on Xen
	return isEC2 || c.Env.Get("AWS_EC2_METADATA_SERVICE_ENDPOINT") != ""
}
