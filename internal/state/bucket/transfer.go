package bucket

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// stallTimeout is how long a transfer may move no byte. A large transfer has no other time limit. Tests shorten it.
var stallTimeout = time.Minute

// watchdog cancels a transfer that has stalled.
type watchdog struct {
	timer  *time.Timer
	cancel context.CancelCauseFunc
}

func watchTransfer(ctx context.Context) (context.Context, watchdog) {
	ctx, cancel := context.WithCancelCause(ctx)
	stalled := fmt.Errorf("the transfer has stalled for %s", stallTimeout)
	return ctx, watchdog{time.AfterFunc(stallTimeout, func() { cancel(stalled) }), cancel}
}

func (w watchdog) reset() { w.timer.Reset(stallTimeout) }

func (w watchdog) stop() {
	w.timer.Stop()
	w.cancel(nil)
}

// watchReply is an option of a request by which each byte of the reply resets the watchdog.
func (w watchdog) watchReply(o *s3.Options) {
	next := o.HTTPClient
	o.HTTPClient = smithyhttp.ClientDoFunc(func(request *http.Request) (*http.Response, error) {
		reply, err := next.Do(request)
		if err == nil {
			reply.Body = watchedBody{reply.Body, w}
		}
		return reply, err
	})
}

type watchedBody struct {
	io.ReadCloser
	dog watchdog
}

func (b watchedBody) Read(p []byte) (int, error) {
	b.dog.reset()
	return b.ReadCloser.Read(p)
}

// causeOf replaces the error of a cancelled request by the reason for the cancellation.
func causeOf(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// Download is a large object that is being read. The caller must limit how much it reads, and close it.
type Download struct {
	Size int64 // as the store announced it, or -1

	body     io.ReadCloser
	dog      watchdog
	describe func(error) error
}

// Download starts to read a large object.
func (s *Store) Download(ctx context.Context, name string) (*Download, error) {
	return s.download(ctx, name, nil)
}

// DownloadFirstByte is like Download, for a caller that only needs to know that the store delivers the object.
func (s *Store) DownloadFirstByte(ctx context.Context, name string) (*Download, error) {
	return s.download(ctx, name, new("bytes=0-0"))
}

func (s *Store) download(ctx context.Context, name string, byteRange *string) (*Download, error) {
	ctx, dog := watchTransfer(ctx)
	describe := func(err error) error { return s.describe("download", name, causeOf(ctx, err)) }
	var object *s3.GetObjectOutput
	err := s.session.do(ctx, func(c *s3.Client) (err error) {
		object, err = c.GetObject(ctx, &s3.GetObjectInput{Bucket: &s.at.Bucket, Key: s.key(name), Range: byteRange})
		return err
	})

	if answerOf(err).code == noSuchKey {
		err = ErrAbsent
	}

	if err != nil {
		defer dog.stop()
		return nil, markUnreadable(describe(err))
	}

	size := int64(-1)
	if object.ContentLength != nil {
		size = *object.ContentLength
	}

	describeBreak := func(err error) error {
		if err != nil && ctx.Err() == nil {
			return unreadable{describe(err)}
		}
		return describe(err)
	}
	return &Download{size, object.Body, dog, describeBreak}, nil
}

func (d *Download) Read(b []byte) (int, error) {
	d.dog.reset()
	n, err := d.body.Read(b)
	if err != io.EOF { //nolint:errorlint // a wrapped EOF is a broken connection
		err = d.describe(err)
	}
	return n, err
}

// Close ends the transfer.
func (d *Download) Close() error {
	d.dog.stop()
	return d.body.Close()
}
