// Package bucket reads and writes objects in an S3 bucket. It knows nothing about what they mean.
//
// Anyone with access to the bucket can write anything there, so every read has a limit.
package bucket

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/sttts/elastic-etcd/certfile"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

const (
	// requestTimeout limits a request for a small object, with its retries.
	requestTimeout = 5 * time.Second
	attempts       = 3
	// maxBackoff is the longest pause of a writer that has lost a race.
	maxBackoff = time.Second
	// Connections is the number of concurrent requests for which connections are kept open.
	Connections = 16
)

// Store gives access to the objects below a Location. Their names are relative to it.
type Store struct {
	at     Location
	client minio.Core
}

// Open returns the store at a location. It sends no request, and reads no keys yet.
func Open(at Location, c Config) (*Store, error) {
	server, err := at.WithDefaults(c.Env).server()
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableCompression: true, IdleConnTimeout: time.Minute, ResponseHeaderTimeout: time.Minute}
	transport.MaxIdleConnsPerHost = Connections
	if file := c.Env.Get("AWS_CA_BUNDLE"); file != "" {
		transport.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
		if err := certfile.AddCAs(transport.TLSClientConfig.RootCAs, file); err != nil {
			// Only the requests fail, because a member must start without the bucket.
			transport.DialTLSContext = func(context.Context, string, string) (net.Conn, error) {
				return nil, fmt.Errorf("AWS_CA_BUNDLE: %w", err)
			}
		}
	}
	client, err := minio.New(server.Host, &minio.Options{
		Creds:      credentials.New(&keyChain{Config: c}),
		Secure:     server.Scheme == "https",
		Transport:  transport,
		Region:     at.WithDefaults(c.Env).Region,
		MaxRetries: attempts,
	})
	return &Store{at, minio.Core{Client: client}}, err
}

// Location returns where the objects are.
func (s *Store) Location() Location { return s.at }

// Sub returns the store of the objects below a name.
func (s *Store) Sub(name string) *Store { return &Store{s.at.Join(name), s.client} }

func (s *Store) key(name string) string { return path.Join(s.at.Prefix, name) }

// Version is the ETag of an object. Equal content has an equal version, so an object that changes by compare-and-swap
// needs a counter.
type Version string

// Absent is the version of an object that does not exist.
const Absent Version = ""

// Object is a small object.
type Object struct {
	Version Version
	Data    []byte        // nil if the object is absent, or larger than the limit
	Age     time.Duration // by the store's clock, in whole seconds
}

// Get reads an object of at most limit bytes. It is no error if the object does not exist.
func (s *Store) Get(ctx context.Context, name string, limit int64) (Object, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	body, info, header, err := s.client.GetObject(ctx, s.at.Bucket, s.key(name), minio.GetObjectOptions{})
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return Object{}, nil
	}
	if err != nil {
		return Object{}, s.describe("read", name, err)
	}
	defer body.Close()
	data, err := io.ReadAll(io.LimitReader(body, limit+1))
	if err == nil && info.ETag == "" {
		err = errors.New("the answer has no ETag")
	}
	if err != nil {
		return Object{}, s.describe("read", name, err)
	}
	o := Object{Version: Version(info.ETag)}
	if int64(len(data)) <= limit {
		o.Data = data
	}
	if now, err := http.ParseTime(header.Get("Date")); err == nil {
		o.Age = now.Sub(info.LastModified)
	}
	return o, nil
}

// ErrConflict means that an object did not have the expected version. The write may have succeeded all the same, because
// a request whose reply is lost is sent again. So read the object to find out.
var ErrConflict = errors.New("another writer has changed it")

// PutIf writes a small object if it still has the version old, which may be Absent.
func (s *Store) PutIf(ctx context.Context, name string, data []byte, old Version) error {
	var o minio.PutObjectOptions
	if old == Absent {
		o.SetMatchETagExcept("*")
	} else {
		o.SetMatchETag(string(old))
	}
	err := s.put(ctx, name, data, o)
	answer := minio.ToErrorResponse(err)
	if answer.StatusCode == http.StatusPreconditionFailed || answer.StatusCode == http.StatusConflict || answer.Code == minio.NoSuchKey {
		err = ErrConflict
	}
	return s.describe("write", name, err)
}

// Put writes a small object, whatever it contained before.
func (s *Store) Put(ctx context.Context, name string, data []byte) error {
	return s.describe("write", name, s.put(ctx, name, data, minio.PutObjectOptions{}))
}

func (s *Store) put(ctx context.Context, name string, data []byte, o minio.PutObjectOptions) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	o.ContentType, o.SendContentMd5, o.DisableMultipart, o.DisableContentSha256 = "application/json", true, true, true
	_, err := s.client.Client.PutObject(ctx, s.at.Bucket, s.key(name), bytes.NewReader(data), int64(len(data)), o)
	return err
}

// Delete deletes an object. It is no error if the object does not exist.
func (s *Store) Delete(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return s.describe("delete", name, s.client.RemoveObject(ctx, s.at.Bucket, s.key(name), minio.RemoveObjectOptions{}))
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
}

// List returns the first limit objects, by name.
func (s *Store) List(ctx context.Context, limit int) ([]Listed, error) {
	return s.ListAfter(ctx, "", limit)
}

// ListAfter is like List, for the objects whose names sort after this one.
func (s *Store) ListAfter(ctx context.Context, after string, limit int) (objects []Listed, err error) {
	const pageSize = 1000
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	pageTimeout := requestTimeout * time.Duration(1+min(limit/pageSize, 3))
	stalled := time.AfterFunc(pageTimeout, func() { cancel(context.DeadlineExceeded) })
	defer stalled.Stop()
	prefix := strings.TrimPrefix(s.at.Prefix+"/", "/")
	options := minio.ListObjectsOptions{Prefix: prefix, Recursive: true, MaxKeys: min(limit, pageSize)}
	if after != "" {
		options.StartAfter = prefix + after
	}
	for o := range s.client.ListObjectsIter(ctx, s.at.Bucket, options) {
		if o.Err != nil {
			return nil, s.describe("list", "", causeOf(ctx, o.Err))
		}
		stalled.Reset(pageTimeout)
		objects = append(objects, Listed{strings.TrimPrefix(o.Key, prefix), o.Size, o.LastModified})
		if len(objects) >= limit {
			return objects, nil
		}
	}
	return objects, s.describe("list", "", context.Cause(ctx)) // the library ends a listing silently when its time is up
}

// statusError is a failure that the store has reported.
type statusError struct {
	status int
	text   string
}

func (e statusError) Error() string { return fmt.Sprintf("HTTP %d: %s", e.status, e.text) }

// IsNotImplemented reports whether the store lacks a feature that a request needs.
func IsNotImplemented(err error) bool {
	answer, _ := errors.AsType[statusError](err)
	return answer.status == http.StatusNotImplemented
}

// IsFinal reports whether a request fails until someone changes the keys, the permissions or the URL.
func IsFinal(err error) bool {
	answer, _ := errors.AsType[statusError](err)
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	isRejected := answer.status != 0 && answer.status < http.StatusInternalServerError && answer.status != http.StatusTooManyRequests
	return isRejected || isUntrusted || errors.Is(err, errNoKeys)
}

// describe adds to an error what was tried. It leaves out the prefix, whose random part is the token.
func (s *Store) describe(verb, name string, err error) error {
	if err == nil {
		return nil
	}
	if failed, is := errors.AsType[*url.Error](err); is {
		err = failed.Err
	}
	if answer := minio.ToErrorResponse(err); answer.StatusCode != 0 {
		err = statusError{answer.StatusCode, format.Printable(fmt.Sprintf("%.40s: %.200s", answer.Code, answer.Message))}
	}
	if name == "" {
		return fmt.Errorf("%s the bucket %s: %w", verb, s.at.Bucket, err)
	}
	return fmt.Errorf("%s %s in the bucket %s: %w", verb, format.Printable(name), s.at.Bucket, err)
}
