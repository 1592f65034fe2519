package bucket_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

const twoParts = 16<<20 + 1

func uploadRandom(t *testing.T, store *bucket.Store, size int64) ([]byte, error) {
	content := make([]byte, size)
	rand.Read(content)
	var sent atomic.Int64
	err := store.Upload(t.Context(), "large", io.NewSectionReader(bytes.NewReader(content), 0, size), &sent)
	if err == nil && sent.Load() < size {
		t.Errorf("the progress ends at %d of %d bytes", sent.Load(), size)
	}
	return content, err
}

func download(t *testing.T, store *bucket.Store) ([]byte, error) {
	d, err := store.Download(t.Context(), "large")
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return io.ReadAll(d)
}

// TestTransfer: an object arrives whole, although the reply to a request with data is lost.
func TestTransfer(t *testing.T) {
	for _, size := range []int64{1000, twoParts} {
		server := fakes3.Start(t)
		store := server.Store(t, "dir")
		if _, err := download(t, store); !errors.Is(err, bucket.ErrAbsent) {
			t.Errorf("before the upload: %v", err)
		}
		var puts atomic.Int32
		server.SetFault(func(w http.ResponseWriter, r *http.Request, s3 http.Handler) {
			if r.Method == http.MethodPut && puts.Add(1) == 1 {
				fakes3.LoseReply(w, r, s3)
			}
			s3.ServeHTTP(w, r)
		})
		want, err := uploadRandom(t, store, size)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := download(t, store); err != nil || !bytes.Equal(got, want) {
			t.Errorf("got %d of %d bytes: %v", len(got), size, err)
		}
	}
}

// TestRefusedPart: the store's reason is reported, the parts are given up, and no object appears.
func TestRefusedPart(t *testing.T) {
	server := fakes3.Start(t)
	store := server.Store(t, "dir")
	var aborted atomic.Bool
	server.SetFault(func(w http.ResponseWriter, r *http.Request, s3 http.Handler) {
		if r.Method == http.MethodDelete {
			aborted.Store(r.URL.Query().Has("uploadId"))
		}
		if r.URL.Query().Get("partNumber") == "2" {
			fakes3.Status(http.StatusForbidden, "AccessDenied")(w, r, s3)
			return
		}
		s3.ServeHTTP(w, r)
	})

	if _, err := uploadRandom(t, store, twoParts); err == nil || !strings.Contains(err.Error(), "HTTP 403: AccessDenied") || !aborted.Load() {
		t.Errorf("got %v, aborted: %t", err, aborted.Load())
	}

	if _, err := download(t, store); !errors.Is(err, bucket.ErrAbsent) {
		t.Errorf("after the upload: %v", err)
	}
}

func TestStalledTransfer(t *testing.T) {
	bucket.SetStallTimeout(t, 200*time.Millisecond)
	server := fakes3.Start(t)
	store := server.Store(t, "dir")
	server.SetFault(func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		if r.Method == http.MethodGet {
			w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			w.Header().Set("Content-Length", "1000")
			w.(http.Flusher).Flush()
		}
		<-t.Context().Done()
	})

	_, upErr := uploadRandom(t, store, 1000)
	_, downErr := download(t, store)
	for _, err := range []error{upErr, downErr} {
		if err == nil || !strings.Contains(err.Error(), "has stalled") {
			t.Errorf("got %v", err)
		}
	}
}

func TestFailedStreamKeepsTheOldObject(t *testing.T) {
	store := fakes3.Start(t).Store(t, "dir")
	old, err := uploadRandom(t, store, 10)
	if err != nil {
		t.Fatal(err)
	}

	for _, size := range []int{1000, 6 << 20} {
		cutOff := io.MultiReader(bytes.NewReader(make([]byte, size)), iotest.ErrReader(io.ErrUnexpectedEOF))
		if err := store.UploadStream(t.Context(), "large", cutOff, 1, new(atomic.Int64)); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("after %d bytes: got %v", size, err)
		}
		if got, err := download(t, store); err != nil || !bytes.Equal(got, old) {
			t.Errorf("after %d bytes, the object has %d: %v", size, len(got), err)
		}
	}
}

// TestSlowCompletion: the store sends white space for longer than a transfer may stall, and then its result, or
// nothing.
func TestSlowCompletion(t *testing.T) {
	const stall = time.Second
	bucket.SetStallTimeout(t, stall)
	for want, finish := range map[string]fakes3.Fault{
		"<nil>":        func(w http.ResponseWriter, r *http.Request, s3 http.Handler) { s3.ServeHTTP(w, r) },
		"InvalidPart":  fakes3.Status(http.StatusOK, "InvalidPart"),
		"has stalled ": func(_ http.ResponseWriter, r *http.Request, _ http.Handler) { <-r.Context().Done() },
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			server := fakes3.Start(t)
			server.SetFault(func(w http.ResponseWriter, r *http.Request, s3 http.Handler) {
				if r.Method != http.MethodPost || !r.URL.Query().Has("uploadId") {
					s3.ServeHTTP(w, r)
					return
				}

				parts, _ := io.ReadAll(r.Body)
				r.Body = io.NopCloser(bytes.NewReader(parts))
				ticks := time.Tick(stall / 10)
				for range 15 {
					_, _ = io.WriteString(w, " ")
					w.(http.Flusher).Flush()
					<-ticks
				}

				result := httptest.NewRecorder()
				finish(result, r, s3)
				_, _ = result.Body.WriteTo(w)
			})

			content := bytes.NewReader(make([]byte, 6<<20))
			err := server.Store(t, "dir").UploadStream(t.Context(), "large", content, 1, new(atomic.Int64))
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("got %v", err)
			}
		})
	}
}
