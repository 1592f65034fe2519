package bucket

import (
	"bytes"
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/logging"

	"github.com/sttts/elastic-etcd/internal/sys/address"
)

const (
	attempts = 3
	// loginTimeout leaves time to answer a prompt.
	loginTimeout = time.Minute
	// fallbackRegion signs requests until the store names the bucket's region.
	fallbackRegion = "us-east-1"
	// maxErrorSize and maxReplySize limit the XML that the SDK reads into memory.
	maxErrorSize, maxReplySize = 64 << 10, 16 << 20
)

var (
	regionName       = regexp.MustCompile(`^[\w.:-]{1,63}$`)
	regionInEndpoint = regexp.MustCompile(`\b([a-z]{2}(?:-[a-z]+)+-\d+)\.(?:vpce\.)?amazonaws\.com`)
)

// session configures the SDK's client at the first request, because a member must start without the bucket. It does so again
// after a failed login, because a file with keys may arrive or change while a host waits.
type session struct {
	at     Location
	config Config
	region atomic.Pointer[string] // of the bucket, once the store has named it

	acceptsPathStyle, refusesPathStyle atomic.Bool

	mutex  sync.Mutex
	client *s3.Client
}

// login returns a client that has keys. It is a step of its own, because it may take longer than a request may.
func (s *session) login(ctx context.Context) (*s3.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	client, err := s.configuredClient(ctx)
	if err != nil {
		return nil, err
	}

	provider := client.Options().Credentials
	_, err = retrieveKeys(ctx, provider)
	switch {
	case err == nil:
		return client, nil
	case ctx.Err() != nil: // the SDK goes on, and keeps the keys for the next request
		return nil, fmt.Errorf("%s yet: %w", errNoKeys.Error(), context.Cause(ctx))
	}

	s.logout()
	explained := s.config.explainNoKeys(provider, err)
	if s.config.mayRecover(provider, err) {
		return nil, loginOutage{explained}
	}

	return nil, explained
}

func (s *session) logout() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.client = nil
}

func (s *session) configuredClient(ctx context.Context) (_ *s3.Client, err error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.client == nil {
		if s.client, err = s.newClient(ctx); err != nil {
			return nil, fmt.Errorf("%w: %w", errSettings, err)
		}
	}
	return s.client, nil
}

func (s *session) newClient(ctx context.Context) (*s3.Client, error) {
	c, shared := s.config.withoutUnneeded(s.at)
	env := c.Env
	if env.Get("AWS_ACCESS_KEY_ID") != "" && env.Get("AWS_SECRET_ACCESS_KEY") == "" {
		return nil, errors.New("AWS_ACCESS_KEY_ID is set, but the secret key is missing: set AWS_SECRET_ACCESS_KEY")
	}

	if err := c.checkCAs(shared); err != nil {
		return nil, err
	}

	files, release := shared.open()
	defer release()
	restore := c.export()
	defer restore()
	loaded, err := config.LoadDefaultConfig(ctx,
		config.WithSharedCredentialsFiles(files.CredentialsFiles),
		config.WithSharedConfigFiles(files.ConfigFiles),
		config.WithDefaultRegion(cmp.Or(s.at.Region, fallbackRegion)),
		config.WithHTTPClient(newHTTPClient(env)),
		config.WithRetryer(newRetryer),
		config.WithDefaultsMode(aws.DefaultsModeLegacy), // the others replace the dialer, or ask the metadata service
		config.WithLogger(logging.Nop{}),
		config.WithAssumeRoleCredentialOptions(func(o *stscreds.AssumeRoleOptions) { o.TokenProvider = askForMFACode }),
	)
	if _, isMissing := errors.AsType[config.SharedConfigProfileNotExistError](err); isMissing {
		return nil, fmt.Errorf("AWS_PROFILE: %w", err)
	}

	if err != nil {
		return nil, err
	}

	if early := earlyLogin.Load(); early != nil {
		loaded.Credentials = *early
	}

	client := s3.NewFromConfig(loaded, s.address, func(o *s3.Options) {
		o.HTTPClient = replyChecker{o.HTTPClient, s}
		// Many stores reject the SDK's own checksums. All know Content-MD5.
		o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
		o.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired
		o.ContinueHeaderThresholdBytes = -1
		o.RetryMaxAttempts = attempts
	})

	return client, checkEndpoint(aws.ToString(client.Options().BaseEndpoint))
}

// address sets the endpoint and the region. Those of the URL take precedence over the variables and the profile.
func (s *session) address(o *s3.Options) {
	endpoint := strings.TrimRight(cmp.Or(s.at.Endpoint, aws.ToString(o.BaseEndpoint)), "/")
	if match := regionInEndpoint.FindStringSubmatch(endpoint); match != nil {
		o.Region = match[1]
	}

	region := cmp.Or(aws.ToString(s.region.Load()), s.at.Region, o.Region)
	o.Region = strings.ReplaceAll(region, "_", "-")
	o.HTTPSignerV4 = regionSigner(region)
	o.AuthSchemes = nil
	if endpoint == "" || endpoint == "https://s3.amazonaws.com" { // that name serves only one region
		o.BaseEndpoint = nil
		machine, _ := address.ThisMachine() // its routes are known even if its addresses are not
		if o.EndpointOptions.UseDualStackEndpoint == aws.DualStackEndpointStateUnset && routesOnlyIPv6(machine) {
			o.EndpointOptions.UseDualStackEndpoint = aws.DualStackEndpointStateEnabled
		}
		return
	}

	o.BaseEndpoint = &endpoint
	o.Region = fallbackRegion // only the signer needs the real one
	o.UsePathStyle = !s.refusesPathStyle.Load() && !strings.HasSuffix(endpoint, ".aliyuncs.com")
	o.EndpointOptions.UseDualStackEndpoint = aws.DualStackEndpointStateDisabled
	o.EndpointOptions.UseFIPSEndpoint = aws.FIPSEndpointStateDisabled
}

// regionSigner signs for a region exactly as it is spelled. MinIO and Ceph allow "_" and ":" in it, which the SDK rejects.
type regionSigner string

func (r regionSigner) SignHTTP(ctx context.Context, keys aws.Credentials, request *http.Request, hash, service, _ string, at time.Time,
	options ...func(*v4.SignerOptions)) error {
	// No store needs these additions of the SDK. Google changes the header before it checks the signature, and rejects x-id.
	request.Header.Del("Accept-Encoding")
	query := request.URL.Query()
	query.Del("x-id")
	request.URL.RawQuery = query.Encode()
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	return signer.SignHTTP(ctx, keys, request, hash, service, string(r), at, options...)
}

func regionOf(client *s3.Client) string { return string(client.Options().HTTPSignerV4.(regionSigner)) }

// newRetryer returns a policy whose attempts fit into requestTimeout.
func newRetryer() aws.Retryer {
	return retry.NewStandard(func(o *retry.StandardOptions) {
		o.MaxAttempts = attempts
		o.RateLimiter = ratelimit.None
		o.Backoff = retry.BackoffDelayerFunc(func(attempt int, err error) (time.Duration, error) {
			delay := rand.N(100 * time.Millisecond << min(attempt, attempts))
			if answerOf(err).status == http.StatusTooManyRequests { // R2 allows one write a second to an object
				delay += time.Second
			}
			return delay, nil
		})
		o.Retryables = append(o.Retryables, retry.RetryableHTTPStatusCode{Codes: map[int]struct{}{http.StatusRequestTimeout: {}, http.StatusTooManyRequests: {}}})
	})
}

// do logs in and sends a request. It repeats the request if the store asks for another region, or another style of address.
func (s *session) do(ctx context.Context, request func(*s3.Client) error) error {
	client, err := s.login(ctx)
	if err != nil {
		return err
	}

	err = request(client)
	s.learnStyle(ctx, client, err)
	for repeats := 0; err != nil && repeats < 2 && s.isMisaddressed(client); repeats++ { // both may be wrong
		client = s.readdressed(client)
		s.mutex.Lock()
		s.client = client
		s.mutex.Unlock()
		err = request(client)
	}

	if answerOf(err).rejectsKeys() {
		s.logout()
	}

	return err
}

func (s *session) isMisaddressed(client *s3.Client) bool {
	hasWrongStyle := s.refusesPathStyle.Load() && client.Options().UsePathStyle
	return hasWrongStyle || s.hasWrongRegion(client)
}

func (s *session) hasWrongRegion(client *s3.Client) bool {
	region := s.region.Load()
	return region != nil && *region != regionOf(client)
}

// readdressed returns a copy of a client with the region and the style that the store has asked for.
func (s *session) readdressed(client *s3.Client) *s3.Client {
	return s3.New(client.Options(), func(o *s3.Options) { o.Region = regionOf(client) }, s.address)
}

// doSmall is like do, for a request that must finish within requestTimeout.
func (s *session) doSmall(ctx context.Context, request func(context.Context, *s3.Client) error) error {
	return s.do(ctx, func(client *s3.Client) error {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		return causeOf(ctx, request(ctx, client))
	})
}

// replyChecker limits the size of replies, and records the address that an error asks for. The SDK does neither.
type replyChecker struct {
	next    s3.HTTPClient
	session *session
}

func (c replyChecker) Do(request *http.Request) (*http.Response, error) {
	reply, err := c.next.Do(request)
	if err != nil {
		return reply, err
	}

	if reply.StatusCode < http.StatusMultipleChoices {
		if isObject := request.Method == http.MethodGet && !request.URL.Query().Has("list-type"); !isObject {
			reply.Body = http.MaxBytesReader(nil, reply.Body, maxReplySize)
		}
		return reply, nil
	}

	reply.Header.Del("X-Amz-Retry-After") // the SDK would wait for up to five seconds more than newRetryer allows

	body, _ := io.ReadAll(io.LimitReader(reply.Body, maxErrorSize)) // the status is enough
	reply.Body.Close()
	reply.Body = io.NopCloser(bytes.NewReader(body))
	var named struct{ Code, Region string }
	_ = xml.Unmarshal(body, &named) // a proxy answers with HTML
	if slices.Contains(pathStyleRefusals, named.Code) {
		c.session.refusesPathStyle.Store(true)
	}

	isMisdirected := reply.StatusCode <= http.StatusBadRequest || reply.StatusCode == http.StatusForbidden
	if region := cmp.Or(reply.Header.Get("X-Amz-Bucket-Region"), named.Region); isMisdirected && regionName.MatchString(region) {
		c.session.region.Store(&region)
	}

	return reply, nil
}
