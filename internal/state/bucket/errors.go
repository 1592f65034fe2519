package bucket

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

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

	errNoKeys   = errors.New("no keys for the bucket")
	errSettings = errors.New("invalid AWS settings")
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
		return fmt.Errorf("%w; to trust a private CA, set AWS_CA_BUNDLE=FILE, on a host in /etc/elastic-etcd/elastic-etcd.conf", failed.Err)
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
