package bucket_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"s3://backups":         "s3://backups",
		"S3://backups//a b/c/": "s3://backups/a%20b/c",
		"s3://backups/a?region=eu-west-1&endpoint=http://10.0.0.1:9000": "s3://backups/a?endpoint=http://10.0.0.1:9000&region=eu-west-1",
		"s3://id:hunter2@backups/a":                                     "must not contain keys",
		"s3://minio:9000/backups":                                       "append ?endpoint=",
		"s3://backups/a&endpoint=http://h":                              "precedes the first parameter",
		"s3://backups&region=r":                                         "precedes the first parameter",
		"s3://backups/a?region=r?endpoint=http://h":                     "precedes the first parameter",
		"s3://backups/r&d":                                              "s3://backups/r&d",
		"s3://backups/a&region=r/3-0123456789abcdef0123456789abcdef":    "s3://backups/a&region=r/3-",
		"s3:///a":                                     "name of a bucket",
		"s3://backups/a?secret=hunter2":               "only the parameters",
		"s3://backups/a?endpoint=minio:9000":          "has the form https://HOST",
		"s3://backups/a?endpoint=https://i:hunter2@h": "has the form https://HOST",
	} {
		l, err := bucket.Parse(text)
		got := l.String()
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestConditionalWrites(t *testing.T) {
	testConditionalWrites(t, fakes3.Start(t).Store(t, "etcd"))
}

func testConditionalWrites(t *testing.T, s *bucket.Store) {
	ctx := t.Context()
	if err := s.PutIf(ctx, "a", []byte("one"), bucket.Absent); err != nil {
		t.Fatal(err)
	}

	first, err := s.Get(ctx, "a", 3)
	if err != nil || string(first.Data) != "one" {
		t.Fatalf("got %+v, %v", first, err)
	}

	if err := s.PutIf(ctx, "a", []byte("longer"), first.Version); err != nil {
		t.Fatal(err)
	}

	for _, outdated := range []bucket.Version{bucket.Absent, first.Version} {
		if err := s.PutIf(ctx, "a", []byte("three"), outdated); !errors.Is(err, bucket.ErrConflict) {
			t.Errorf("a write on version %q: got %v", outdated, err)
		}
	}

	if o, err := s.Get(ctx, "a", 3); err != nil || o.Data != nil || o.Version == bucket.Absent {
		t.Errorf("an object above the limit: got %+v, %v", o, err)
	}

	if o, err := s.Get(ctx, "b", 3); err != nil || o.Version != bucket.Absent {
		t.Errorf("a missing object: got %+v, %v", o, err)
	}
}

// TestUpdate lets writers add themselves to one object, and loses the reply to the first write.
func TestUpdate(t *testing.T) {
	server := fakes3.Start(t)
	var writes atomic.Int32
	server.SetFault(func(w http.ResponseWriter, r *http.Request, s3 http.Handler) {
		if r.Method == http.MethodPut && writes.Add(1) == 1 {
			fakes3.LoseReply(w, r, s3)
		}
		s3.ServeHTTP(w, r)
	})

	s, want := server.Store(t, "etcd"), []byte("abcdefgh")
	var all sync.WaitGroup
	for _, me := range want {
		all.Go(func() {
			err := s.Update(t.Context(), "list", 100, func(o bucket.Object) ([]byte, error) {
				if slices.Contains(o.Data, me) {
					return nil, nil
				}
				return append(o.Data, me), nil
			})
			if err != nil {
				t.Error(err)
			}
		})
	}

	all.Wait()
	o, err := s.Get(t.Context(), "list", 100)
	if slices.Sort(o.Data); err != nil || !slices.Equal(o.Data, want) {
		t.Errorf("got %q, %v", o.Data, err)
	}
}

func TestList(t *testing.T) {
	s := fakes3.Start(t).Store(t, "")
	for _, name := range []string{"etcd/c", "etcd/a", "etcd/b", "etcd2/a"} {
		if err := s.Put(t.Context(), name, []byte("x")); err != nil {
			t.Fatal(err)
		}
	}

	for limit, want := range map[int]string{2: "a b", 9: "a b c"} {
		objects, err := s.Sub("etcd").List(t.Context(), limit)
		var names []string
		for _, o := range objects {
			names = append(names, o.Name)
		}
		if got := strings.Join(names, " "); err != nil || got != want {
			t.Errorf("limit %d: got %q, %v", limit, got, err)
		}
	}
}

func TestMissingCAFailsOnlyRequests(t *testing.T) {
	at := bucket.Location{Bucket: fakes3.Bucket, Endpoint: "https://127.0.0.1:1", Region: "us-east-1"}
	s, err := bucket.Open(at, bucket.Config{Env: append(fakes3.Env(), "AWS_CA_BUNDLE=/nonexistent")})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Get(t.Context(), "a", 1); !strings.Contains(fmt.Sprint(err), "AWS_CA_BUNDLE") {
		t.Errorf("got %v", err)
	}
}

func TestStoreThatRejectsQuotedETags(t *testing.T) {
	server := fakes3.Start(t)
	server.SetFault(func(w http.ResponseWriter, r *http.Request, s3 http.Handler) {
		if strings.Contains(r.Header.Get("If-Match"), `"`) {
			fakes3.Status(http.StatusPreconditionFailed, "PreconditionFailed")(w, r, s3)
			return
		}
		s3.ServeHTTP(w, r)
	})
	testConditionalWrites(t, server.Store(t, "etcd"))
}

func TestStoreWithoutConditions(t *testing.T) {
	for _, status := range []int{http.StatusNotImplemented, http.StatusPreconditionFailed} {
		server := fakes3.Start(t)
		server.SetFault(func(w http.ResponseWriter, r *http.Request, s3 http.Handler) {
			if r.Header.Get("If-Match") != "" || r.Header.Get("If-None-Match") != "" {
				fakes3.Status(status, "Rejected")(w, r, s3)
				return
			}
			s3.ServeHTTP(w, r)
		})
		s := server.Store(t, "etcd")
		if err := s.PutIf(t.Context(), "a", nil, bucket.Absent); !errors.Is(err, bucket.ErrNoConditions) {
			t.Errorf("HTTP %d: got %v", status, err)
		}
		if _, err := s.Replace(t.Context(), "a", []byte("three"), replaceTwice(t, s)); !errors.Is(err, bucket.ErrConflict) {
			t.Errorf("HTTP %d, with an outdated version: got %v", status, err)
		}
	}
}

// replaceTwice returns the first version of the object "a".
func replaceTwice(t *testing.T, s *bucket.Store) bucket.Version {
	t.Helper()
	first, err := s.Replace(t.Context(), "a", []byte("one"), bucket.Absent)
	if err == nil {
		_, err = s.Replace(t.Context(), "a", []byte("two"), first)
	}
	if err != nil {
		t.Fatal(err)
	}
	return first
}

func TestStoreAllowsOneWriteASecond(t *testing.T) {
	server := fakes3.Start(t)
	var written atomic.Pointer[time.Time]
	server.SetFault(func(w http.ResponseWriter, r *http.Request, s3 http.Handler) {
		if r.Method == http.MethodPut {
			if last := written.Load(); last != nil && time.Since(*last) < time.Second {
				fakes3.Status(http.StatusTooManyRequests, "TooManyRequests")(w, r, s3)
				return
			}
			written.Store(new(time.Now()))
		}
		s3.ServeHTTP(w, r)
	})

	replaceTwice(t, open(t, server.Location("etcd"), withVariables("AWS_MAX_ATTEMPTS=1")))
}
