package bucket

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// A store other than AWS is addressed in the path style, HOST/BUCKET, which needs no DNS name for the bucket. Some
// stores accept only the virtual-hosted style, BUCKET.HOST. The session finds that out by itself, so the URL needs no
// parameter for it.

// pathStyleRefusals are the codes with which Tencent, Huawei, Alibaba and Volcengine ask for the virtual-hosted style.
var pathStyleRefusals = []string{
	"PathStyleDomainForbidden", "VirtualHostDomainRequired", "SecondLevelDomainForbidden", "InvalidPathAccess",
}

// learnStyle records what the result of a request in the path style says about the store.
func (s *session) learnStyle(ctx context.Context, client *s3.Client, err error) {
	isKnown := s.acceptsPathStyle.Load() || s.refusesPathStyle.Load()
	switch {
	case isKnown || !client.Options().UsePathStyle:
	case err == nil || answerOf(err).code == noSuchKey:
		s.acceptsPathStyle.Store(true)
	case mayRefusePathStyle(err) && hasSubdomains(aws.ToString(client.Options().BaseEndpoint)):
		if s.servesVirtualHost(ctx) {
			s.refusesPathStyle.Store(true)
		}
	}
}

// mayRefusePathStyle is false for a store that is down or busy, which a further request would only delay. There is no
// standard code for the refusal, and a store may hang up before it has read the body of an upload.
func mayRefusePathStyle(err error) bool {
	switch status := answerOf(err).status; status {
	case 0:
		return errors.Is(err, errNoListing) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusPreconditionFailed, http.StatusTooManyRequests:
		return false
	default:
		return status < http.StatusInternalServerError || status == http.StatusNotImplemented
	}
}

// hasSubdomains reports whether BUCKET.HOST belongs to the owner of an endpoint. For a host without a dot, such as
// "store", that name would be in a public top-level domain.
func hasSubdomains(endpoint string) bool {
	u, err := url.Parse(endpoint)
	if err != nil || net.ParseIP(u.Hostname()) != nil {
		return false
	}
	return strings.Contains(strings.TrimSuffix(u.Hostname(), "."), ".")
}

// servesVirtualHost reports whether BUCKET.HOST lists this bucket. The failed request cannot serve as the test: a store
// that ignores the host name would take the start of the key for a bucket, and might write there.
func (s *session) servesVirtualHost(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	prefix := strings.TrimPrefix(s.at.Prefix+"/", "/")
	request := s3.ListObjectsV2Input{Bucket: &s.at.Bucket, Prefix: &prefix, MaxKeys: new(int32(1))}

	for range 2 { // the first answer may name another region
		client, err := s.configuredClient(ctx)
		if err != nil {
			return false
		}

		client = s.readdressed(client)
		page, err := client.ListObjectsV2(ctx, &request, func(o *s3.Options) { o.UsePathStyle = false })
		if err == nil || !s.hasWrongRegion(client) {
			return err == nil && aws.ToString(page.Name) == s.at.Bucket
		}
	}

	return false
}
