package bucket

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
)

// UploadStream is like Upload, for content that can be read only once, and has about sizeHint bytes. It needs no local
// disk. If content fails, no object is created.
func (s *Store) UploadStream(ctx context.Context, name string, content io.Reader, sizeHint int64, sent *atomic.Int64) error {
	ctx, dog := watchTransfer(ctx)
	defer dog.stop()
	o := minio.PutObjectOptions{PartSize: uint64(max(minPartSize, 2*sizeHint/maxParts)), SendContentMd5: true, DisableContentSha256: true}
	_, err := s.client.Client.PutObject(ctx, s.at.Bucket, s.key(name), stream{content, sent, dog}, -1, o)
	return s.describe("upload", name, causeOf(ctx, err))
}

type stream struct {
	content io.Reader
	sent    *atomic.Int64
	dog     watchdog
}

func (s stream) Read(b []byte) (int, error) {
	n, err := s.content.Read(b)
	s.sent.Add(int64(n))
	s.dog.reset()
	if err != nil && err != io.EOF {
		err = fmt.Errorf("read the content: %w", err)
	}
	return n, err
}
