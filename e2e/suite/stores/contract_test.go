package stores

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/minio"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
)

var bucketURL = flag.String("bucket", "", "test below this s3:// `URL`, with the usual AWS credentials")

const (
	severalParts = 16<<20 + 1
	twoPages     = 1001
)

func TestContract(t *testing.T) {
	t.Parallel()
	store := openStore(t)
	for name, test := range map[string]func(*testing.T, *bucket.Store){
		"token": testToken, "listing": testListing, "transfer": testTransfer, "failed-stream": testFailedStream, "replace": testReplace,
	} {
		t.Run(name, func(t *testing.T) { test(t, store.Sub(name)) })
	}
}

// openStore returns a new prefix, whose objects are deleted after the test.
func openStore(t *testing.T) *bucket.Store {
	url, env := *bucketURL, os.Environ()
	if url == "" {
		server := minio.Start(t)
		url, env = server.Location("etcd").String(), server.Env()
	}

	at, err := bucket.Parse(url)
	must(t, err)
	store, err := bucket.Open(at.Join("contract-"+rand.Text()), bucket.Config{Env: env})
	must(t, err)
	_, err = store.List(t.Context(), 1)
	must(t, err)
	if *bucketURL != "" {
		t.Cleanup(func() {
			left, err := store.List(context.Background(), 2*twoPages)
			must(t, err)
			must(t, forEach(left, func(o bucket.Listed) error { return store.Delete(context.Background(), o.Name) }))
		})
	}

	return store
}

// testToken repeats the races of discovery new, because a store that checks conditions without a lock may pass one by luck.
func testToken(t *testing.T, s *bucket.Store) {
	for range 10 {
		_, err := tokenstore.Create(t.Context(), s, 3)
		must(t, err)
	}
}

// testReplace writes as the index of the frequent snapshots does, which must also work without conditional writes.
func testReplace(t *testing.T, s *bucket.Store) {
	for range 2 { // with versioning, the second round begins at a delete marker
		first, err := s.Replace(t.Context(), "index", []byte("one"), bucket.Absent)
		must(t, err)
		second, err := s.Replace(t.Context(), "index", []byte("two"), first)
		must(t, err)
		_, err = s.Replace(t.Context(), "index", []byte("three"), second)
		must(t, err)
		must(t, s.Delete(t.Context(), "index"))
	}
}

func testListing(t *testing.T, s *bucket.Store) {
	names := []string{"a b+c%20&ü=:"}
	for len(names) < twoPages {
		names = append(names, fmt.Sprintf("dir/%04d", len(names)))
	}

	must(t, forEach(names, func(name string) error { return s.Put(t.Context(), name, nil) }))
	must(t, s.Put(t.Context(), names[0], []byte("new")))
	listed, err := s.List(t.Context(), 2*twoPages)
	must(t, err)
	if !slices.EqualFunc(listed, names, func(o bucket.Listed, name string) bool { return o.Name == name }) {
		t.Fatalf("%d names were written, but the listing has %d, starting with %v", len(names), len(listed), listed[:min(2, len(listed))])
	}

	if rest, err := s.Sub("dir").ListAfter(t.Context(), path.Base(names[twoPages-2]), twoPages); err != nil || len(rest) != 1 {
		t.Errorf("%d objects follow the last but one: %v", len(rest), err)
	}

	read, err := s.Get(t.Context(), names[0], 3)
	must(t, err)
	isRecent := time.Since(listed[0].Modified).Abs() < time.Hour && read.Age.Abs() < time.Hour
	isNew := string(read.Data) == "new" && listed[0].Size == 3
	if !isRecent || !isNew || listed[0].Version != read.Version {
		t.Errorf("an overwritten object is listed as %+v, and read as %+v", listed[0], read)
	}

	must(t, s.Delete(t.Context(), names[0]))
	if _, err := s.Download(t.Context(), names[0]); !errors.Is(err, bucket.ErrAbsent) {
		t.Errorf("after a deletion: %v", err)
	}
}

// testTransfer overwrites one object. The sizes include exactly one part of a file, and five parts of a stream.
func testTransfer(t *testing.T, s *bucket.Store) {
	for _, size := range []int{0, 25 << 20, 16 << 20, 1000} {
		content := random(size)
		must(t, s.Upload(t.Context(), "object", asFile(content), new(atomic.Int64)))
		wantContent(t, s, content)
		content = random(size)
		must(t, s.UploadStream(t.Context(), "object", bytes.NewReader(content), 1, new(atomic.Int64)))
		wantContent(t, s, content)
	}
}

func testFailedStream(t *testing.T, s *bucket.Store) {
	must(t, s.Put(t.Context(), "object", []byte("old")))
	for _, size := range []int{1000, severalParts} {
		cutOff := io.MultiReader(bytes.NewReader(random(size)), iotest.ErrReader(io.ErrUnexpectedEOF))
		if err := s.UploadStream(t.Context(), "object", cutOff, 1, new(atomic.Int64)); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("after %d bytes: %v", size, err)
		}
		wantContent(t, s, []byte("old"))
	}
}

func wantContent(t *testing.T, s *bucket.Store, want []byte) {
	t.Helper()
	download, err := s.Download(t.Context(), "object")
	must(t, err)
	defer download.Close()
	if got, err := io.ReadAll(download); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the download of %d bytes differs from the upload of %d: %v", len(got), len(want), err)
	}
}

// forEach calls f for all items, a few at a time.
func forEach[T any](items []T, f func(T) error) error {
	errs := make([]error, 8)
	var workers sync.WaitGroup
	for w := range errs {
		workers.Go(func() {
			for i := w; i < len(items) && errs[w] == nil; i += len(errs) {
				errs[w] = f(items[i])
			}
		})
	}
	workers.Wait()
	return errors.Join(errs...)
}

func random(size int) []byte {
	content := make([]byte, size)
	rand.Read(content)
	return content
}

func asFile(content []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content)))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
