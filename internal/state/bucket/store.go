// Package bucket reads and writes objects in an S3 bucket. It knows nothing about what they mean.
//
// Anyone with access to the bucket can write anything there, so every read has a limit.
//
// "The store" in comments is the S3 service, such as AWS, MinIO or Ceph. "Keys" are its access keys, and to log in is
// to get them through the AWS SDK. A token is a cluster's discovery URL, which may be a prefix in a bucket. The random
// part of that prefix must not appear in errors.
package bucket

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

const (
	// requestTimeout limits a request for a small object, with its retries.
	requestTimeout = 5 * time.Second
	// maxBackoff is the longest pause of a writer that has lost a race.
	maxBackoff = time.Second
	// Connections is the number of concurrent requests for which connections are kept open.
	Connections = 16
)

// Store gives access to the objects below a Location. Their names are relative to it.
type Store struct {
	at      Location
	session *session
}

// Open returns the store at a location. It sends no request, and reads no keys yet.
func Open(at Location, c Config) (*Store, error) {
	if err := checkEndpoint(at.WithDefaults(c.Env).Endpoint); err != nil {
		return nil, err
	}
	return &Store{at, &session{at: at, config: c}}, nil
}

// Resolve adds to a location in this bucket the endpoint and the region that the requests so far have used. A machine without
// this one's variables and profiles then finds it too.
func (s *Store) Resolve(ctx context.Context, at Location) (Location, error) {
	client, err := s.session.configuredClient(ctx)
	if err != nil {
		return at, err
	}
	at.Endpoint = cmp.Or(at.Endpoint, aws.ToString(client.Options().BaseEndpoint))
	if isGiven := at.WithDefaults(s.session.config.Env).Region != ""; isGiven || regionOf(client) != fallbackRegion {
		at.Region = regionOf(client)
	}
	return at, nil
}

// Location returns where the objects are.
func (s *Store) Location() Location { return s.at }

// Sub returns the store of the objects below a name.
func (s *Store) Sub(name string) *Store { return &Store{s.at.Join(name), s.session} }

func (s *Store) key(name string) *string { return new(path.Join(s.at.Prefix, name)) }

// Object is a small object.
type Object struct {
	Version Version
	Data    []byte        // nil if the object is absent, or larger than the limit
	Age     time.Duration // by the store's clock, in whole seconds
}

// Get reads an object of at most limit bytes. It is no error if the object does not exist.
func (s *Store) Get(ctx context.Context, name string, limit int64) (o Object, err error) {
	err = s.session.doSmall(ctx, func(ctx context.Context, c *s3.Client) error {
		reply, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: &s.at.Bucket, Key: s.key(name)})
		if err == nil {
			o, err = readObject(reply, limit)
		}
		return err
	})
	if answerOf(err).code == noSuchKey {
		return Object{}, nil
	}
	return o, markUnreadable(s.describe("read", name, err))
}

func readObject(reply *s3.GetObjectOutput, limit int64) (Object, error) {
	defer reply.Body.Close()
	data, err := io.ReadAll(io.LimitReader(reply.Body, limit+1))
	if err != nil {
		return Object{}, err
	}

	o := Object{Version: versionOf(reply.ETag)}
	if o.Version == Absent || reply.LastModified == nil {
		return Object{}, errors.New("the answer has no ETag or no Last-Modified")
	}

	if int64(len(data)) <= limit {
		o.Data = data
	}

	if now, isKnown := middleware.GetServerTime(reply.ResultMetadata); isKnown {
		o.Age = now.Sub(*reply.LastModified)
	}

	return o, nil
}

// PutIf writes a small object if it still has the version old, which may be Absent. See ErrConflict and ErrNoConditions.
func (s *Store) PutIf(ctx context.Context, name string, data []byte, old Version) error {
	return s.describe("write", name, s.putIf(ctx, name, data, old))
}

// Replace is like PutIf, but returns the new version. It reads the object back, which also detects most conflicts on a store
// without conditional writes, and recognizes a write whose answer was lost.
func (s *Store) Replace(ctx context.Context, name string, data []byte, old Version) (Version, error) {
	err := s.PutIf(ctx, name, data, old)
	if errors.Is(err, ErrNoConditions) {
		err = s.putIfUnchanged(ctx, name, data, old)
	}
	if err != nil && !errors.Is(err, ErrConflict) {
		return Absent, err
	}
	current, err := s.Get(ctx, name, int64(len(data)))
	if err == nil && !bytes.Equal(current.Data, data) {
		return Absent, s.describe("write", name, ErrConflict)
	}
	return current.Version, err
}

// putIfUnchanged is like PutIf, but misses a write that arrives between its two requests.
func (s *Store) putIfUnchanged(ctx context.Context, name string, data []byte, old Version) error {
	if current, err := s.Get(ctx, name, 0); err != nil || current.Version != old {
		return cmp.Or(err, ErrConflict)
	}
	return s.Put(ctx, name, data)
}

// Size returns the size of an object, or 0 if it does not exist.
func (s *Store) Size(ctx context.Context, name string) (int64, error) {
	var head *s3.HeadObjectOutput
	err := s.session.doSmall(ctx, func(ctx context.Context, c *s3.Client) (err error) {
		head, err = c.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &s.at.Bucket, Key: s.key(name)})
		return err
	})
	switch {
	case answerOf(err).status == http.StatusNotFound:
		return 0, nil
	case err != nil:
		return 0, markUnreadable(s.describe("read", name, err))
	}
	return aws.ToInt64(head.ContentLength), nil
}

// Put writes a small object, whatever it contained before.
func (s *Store) Put(ctx context.Context, name string, data []byte) error {
	return s.describe("write", name, s.put(ctx, name, data, condition{}))
}

func (s *Store) put(ctx context.Context, name string, data []byte, when condition) error {
	sum, _ := contentMD5(bytes.NewReader(data)) // reading memory cannot fail
	return s.session.doSmall(ctx, func(ctx context.Context, c *s3.Client) error {
		_, err := c.PutObject(ctx, &s3.PutObjectInput{
			Bucket:      &s.at.Bucket,
			Key:         s.key(name),
			Body:        bytes.NewReader(data),
			ContentMD5:  sum,
			ContentType: new("application/json"),
			IfMatch:     when.ifMatch,
			IfNoneMatch: when.ifNoneMatch,
		})
		return err
	})
}

// Delete deletes an object. It is no error if the object does not exist.
func (s *Store) Delete(ctx context.Context, name string) error {
	return s.describe("delete", name, s.session.doSmall(ctx, func(ctx context.Context, c *s3.Client) error {
		_, err := c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &s.at.Bucket, Key: s.key(name)})
		return err
	}))
}

// Update changes a small object by compare-and-swap. change returns the new content, or nil to leave the object as it
// is. After a conflict, Update reads the object and calls change again, which must then recognize its own earlier write.
func (s *Store) Update(ctx context.Context, name string, limit int64, change func(Object) ([]byte, error)) error {
	for backoff := 20 * time.Millisecond; ; backoff = min(2*backoff, maxBackoff) {
		old, err := s.Get(ctx, name, limit)
		if err != nil {
			return err
		}
		data, err := change(old)
		if err != nil || data == nil {
			return err
		}
		err = s.PutIf(ctx, name, data, old.Version)
		if !errors.Is(err, ErrConflict) {
			return err
		}
		if inTime := sleep.For(ctx, rand.N(backoff)); !inTime {
			return err
		}
	}
}

// Listed is an object in a listing.
type Listed struct {
	Name     string
	Size     int64
	Modified time.Time // by the store's clock
	Version  Version
}

// List returns the first limit objects, by name.
func (s *Store) List(ctx context.Context, limit int) ([]Listed, error) {
	return s.ListAfter(ctx, "", limit)
}

// ListAfter is like List, for the objects whose names sort after the given one. Unless that is "", it skips subdirectories.
func (s *Store) ListAfter(ctx context.Context, after string, limit int) (objects []Listed, err error) {
	err = s.session.do(ctx, func(c *s3.Client) (err error) {
		objects, err = s.list(ctx, c, after, limit)
		return err
	})
	return objects, s.describe("list", "", err)
}

func (s *Store) list(ctx context.Context, c *s3.Client, after string, limit int) (objects []Listed, err error) {
	const pageSize = 1000
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	pageTimeout := requestTimeout * time.Duration(1+min(limit/pageSize, 3))
	stalled := time.AfterFunc(pageTimeout, func() { cancel(context.DeadlineExceeded) })
	defer stalled.Stop()
	prefix := strings.TrimPrefix(s.at.Prefix+"/", "/")
	request := s3.ListObjectsV2Input{Bucket: &s.at.Bucket, Prefix: &prefix, MaxKeys: new(int32(min(limit, pageSize))), EncodingType: types.EncodingTypeUrl}
	if after != "" {
		request.StartAfter = new(prefix + after)
		request.Delimiter = new("/")
	}

	for {
		page, err := c.ListObjectsV2(ctx, &request)
		if err != nil {
			return nil, causeOf(ctx, err)
		}
		for _, o := range page.Contents {
			stalled.Reset(pageTimeout)
			name := strings.TrimPrefix(decodeKey(aws.ToString(o.Key), page.EncodingType), prefix)
			objects = append(objects, Listed{name, aws.ToInt64(o.Size), aws.ToTime(o.LastModified), versionOf(o.ETag)})
		}
		switch {
		case page.Name == nil && page.IsTruncated == nil: // the SDK takes any web page for an empty bucket
			return nil, errNoListing
		case len(objects) >= limit || !aws.ToBool(page.IsTruncated):
			return objects[:min(limit, len(objects))], nil
		case aws.ToString(page.NextContinuationToken) == "":
			return nil, errors.New("the listing is incomplete, and names no next page")
		}
		request.ContinuationToken = page.NextContinuationToken
		request.StartAfter = nil
	}
}

// decodeKey undoes the encoding by which a listing can hold names that XML cannot.
func decodeKey(key string, encoding types.EncodingType) string {
	if decoded, err := url.QueryUnescape(key); err == nil && encoding == types.EncodingTypeUrl {
		return decoded
	}
	return key
}

// Version is the ETag of an object, without quotes. Equal content has an equal version, so an object that changes by
// compare-and-swap needs a counter.
type Version string

// Absent is the version of an object that does not exist.
const Absent Version = ""

func versionOf(etag *string) Version { return Version(strings.Trim(aws.ToString(etag), `"`)) }

// condition holds the headers of a conditional write.
type condition struct{ ifMatch, ifNoneMatch *string }

// conditionsFor returns the ways to ask for a version. HTTP requires the quotes, but Ceph takes them for a part of the ETag.
// Another store might ignore a header without them, so that comes last.
func conditionsFor(v Version) []condition {
	if v == Absent {
		return []condition{{ifNoneMatch: new("*")}}
	}
	return []condition{{ifMatch: new(`"` + string(v) + `"`)}, {ifMatch: new(string(v))}}
}

// putIf tries the next condition only if the store has rejected the right version. Ceph 16 with versioning rejects them all.
func (s *Store) putIf(ctx context.Context, name string, data []byte, old Version) error {
	for _, when := range conditionsFor(old) {
		err := s.put(ctx, name, data, when)
		switch answer := answerOf(err); {
		case answer.status == http.StatusConflict:
			return ErrConflict
		case answer.status == http.StatusNotImplemented, answer.code == "NotImplemented":
			return ErrNoConditions
		case answer.status != http.StatusPreconditionFailed && answer.code != noSuchKey:
			return err
		}
		if current, err := s.Get(ctx, name, 0); err != nil || current.Version != old {
			return ErrConflict
		}
	}

	return ErrNoConditions
}
