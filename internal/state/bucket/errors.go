package bucket

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/ssocreds"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

var (
	// ErrAbsent means that an object does not exist.
	ErrAbsent = errors.New("it does not exist")
	// ErrConflict means that an object did not have the expected version. The write may have succeeded all the same, because
	// a request whose reply is lost is sent again. So read the object to find out.
	ErrConflict = errors.New("another writer has changed it")
	// ErrNoConditions means that the store rejects conditional writes. Some other stores ignore the condition silently.
	ErrNoConditions = errors.New("the store does not implement conditional writes")

	errNoListing = errors.New("the answer is not a listing")
	errNoKeys    = errors.New("no keys for the bucket")
	errSettings  = errors.New("invalid AWS settings")
)

const noSuchKey = "NoSuchKey"

// statusError is a failure that the store has reported.
type statusError struct {
	status        int
	code, message string
}

func (e statusError) Error() string {
	return format.Printable(fmt.Sprintf("HTTP %d: %.40s: %.200s", e.status, e.code, e.message))
}

func (e statusError) rejectsKeys() bool {
	return e.status == http.StatusForbidden || e.status == http.StatusUnauthorized || e.code == "ExpiredToken" || e.code == "InvalidToken"
}

// answerOf returns the store's answer in an error of the SDK, or the zero value if it has none.
func answerOf(err error) statusError {
	reply, hasReply := errors.AsType[*smithyhttp.ResponseError](err)
	if !hasReply || reply.HTTPStatusCode() < http.StatusMultipleChoices {
		return statusError{}
	}
	status := reply.HTTPStatusCode()
	if answer, is := errors.AsType[smithy.APIError](err); is {
		return statusError{status, answer.ErrorCode(), answer.ErrorMessage()}
	}
	return statusError{status, http.StatusText(status), "the answer is not in the format of S3"}
}

// IsFinal reports whether a request fails until someone changes the keys, the permissions or the URL.
func IsFinal(err error) bool {
	answer, _ := errors.AsType[statusError](err)
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	isBusy := answer.status >= http.StatusInternalServerError || answer.status == http.StatusTooManyRequests
	isInterrupted := answer.status == http.StatusRequestTimeout || slices.Contains([]string{"RequestTimeout", "NoSuchUpload"}, answer.code)
	isRejected := answer.status != 0 && !isBusy && !isInterrupted
	return isRejected || isUntrusted || errors.Is(err, errNoKeys) || errors.Is(err, errSettings)
}

// describe adds to an error what was tried. It leaves out the prefix, whose random part is the token.
func (s *Store) describe(verb, name string, err error) error {
	switch {
	case err == nil:
		return nil
	case name == "":
		return fmt.Errorf("%s the bucket %s: %w", verb, s.at.Bucket, s.explain(err))
	}
	return fmt.Errorf("%s %s in the bucket %s: %w", verb, format.Printable(name), s.at.Bucket, s.explain(err))
}

// explain reduces an error of the SDK to its cause.
func (s *Store) explain(err error) error {
	if answer := answerOf(err); answer.status != 0 {
		return answer
	}

	failed, isOfNetwork := errors.AsType[*url.Error](err)
	if !isOfNetwork {
		return err
	}

	if _, is := errors.AsType[x509.UnknownAuthorityError](err); is {
		// Not the main file, because a new host gets this error before setup has written that.
		return fmt.Errorf("%w; to trust a private CA, set AWS_CA_BUNDLE=FILE, "+
			"on a host in /etc/elastic-etcd/elastic-etcd.conf.d/local.conf", failed.Err)
	}

	if target, err := url.Parse(failed.URL); err == nil {
		if proxy, _ := proxyOf(s.session.config.Env)(target); proxy != nil {
			return fmt.Errorf("through the proxy %s: %w", proxy.Host, failed.Err)
		}
	}

	return failed.Err
}

func innermost(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

// unreadable marks a read that the store has refused, failed or broken off.
type unreadable struct{ error }

func (u unreadable) Unwrap() error { return u.error }

// markUnreadable leaves out the answers that reject the keys, or name no bucket, because those are not about one
// object.
func markUnreadable(err error) error {
	answer, _ := errors.AsType[statusError](err)
	// The answer to a HEAD has no body, and so only the code Forbidden.
	isRefused := slices.Contains([]string{"InvalidObjectState", "AccessDenied", "Forbidden"}, answer.code)
	lacksItsKey := strings.HasPrefix(answer.code, "KMS.")
	if answer.status >= http.StatusInternalServerError || isRefused || lacksItsKey {
		return unreadable{err}
	}
	return err
}

// IsUnreadable reports whether the store has answered a read, but has not delivered the object. S3 does so if the
// object is archived, or if a policy or its KMS key forbids it. MinIO and Ceph do so if the object fails their own
// checksums. The cause may also pass, and may affect all objects.
func IsUnreadable(err error) bool {
	_, is := errors.AsType[unreadable](err)
	return is
}

// loginOutage marks a failed login that may succeed later.
type loginOutage struct{ error }

func (o loginOutage) Unwrap() error { return o.error }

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
