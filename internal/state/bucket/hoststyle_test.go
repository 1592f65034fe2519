package bucket_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

// storeNamed opens a server under a host name. The server acts as the proxy, so no name is resolved.
func storeNamed(t *testing.T, server *fakes3.Server, host string) *bucket.Store {
	at := server.Location("dir")
	at.Endpoint = "http://" + host
	env := append(fakes3.Env(), "HTTP_PROXY="+server.Endpoint, "NO_PROXY=localhost")
	store, err := bucket.Open(at, bucket.Config{Env: env})
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func isVirtual(r *http.Request) bool { return strings.HasPrefix(r.Host, fakes3.Bucket+".") }

// onlyVirtualHosts is a store in the region eu-west-1 that refuses the path style.
func onlyVirtualHosts(refuse fakes3.Fault) fakes3.Fault {
	return func(w http.ResponseWriter, r *http.Request, s3 http.Handler) {
		switch {
		case !isVirtual(r):
			refuse(w, r, s3)
		case !strings.Contains(r.Header.Get("Authorization"), "/eu-west-1/"):
			w.Header().Set("X-Amz-Bucket-Region", "eu-west-1")
			fakes3.Status(http.StatusBadRequest, "AuthorizationHeaderMalformed")(w, r, s3)
		default:
			r.URL.Path = "/" + fakes3.Bucket + r.URL.Path
			s3.ServeHTTP(w, r)
		}
	}
}

func TestStoreWithOnlyVirtualHosts(t *testing.T) {
	for code, status := range map[string]int{
		"AccessDenied": 403, "InvalidRequest": 400, "NoSuchBucket": 404, "PermanentRedirect": 301,
		"MethodNotAllowed": 405, "NotImplemented": 501, "PathStyleDomainForbidden": 403,
	} {
		t.Run(code, func(t *testing.T) {
			server := fakes3.Start(t)
			server.SetFault(onlyVirtualHosts(fakes3.Status(status, code)))
			open := func() *bucket.Store { return storeNamed(t, server, "store.invalid") } // each request is a first one

			if _, err := uploadRandom(t, open(), 1<<20); err != nil {
				t.Fatal(err)
			}
			if size, err := open().Size(t.Context(), "large"); size != 1<<20 {
				t.Errorf("the size is %d: %v", size, err)
			}
			if content, err := download(t, open()); len(content) != 1<<20 {
				t.Errorf("downloaded %d bytes: %v", len(content), err)
			}
			if err := open().CheckAccess(t.Context(), false); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestStoreThatIgnoresTheHostName: in the virtual-hosted style, the object would end up in the bucket "dir".
func TestStoreThatIgnoresTheHostName(t *testing.T) {
	server := fakes3.Start(t)
	if err := server.Backend.CreateBucket("dir"); err != nil {
		t.Fatal(err)
	}
	server.SetFault(func(w http.ResponseWriter, r *http.Request, s3 http.Handler) {
		if isVirtual(r) {
			s3.ServeHTTP(w, r)
			return
		}
		fakes3.Status(http.StatusForbidden, "AccessDenied")(w, r, s3)
	})

	err := storeNamed(t, server, "store.invalid").Put(t.Context(), "small", []byte("data"))
	if err == nil || !strings.Contains(err.Error(), "AccessDenied") {
		t.Errorf("got %v", err)
	}
}

func TestVirtualHostIsNotTriedInVain(t *testing.T) {
	for name, c := range map[string]struct {
		host      string
		hasWorked bool
		status    int
	}{
		"a name without a domain":   {"invalid", false, http.StatusForbidden},
		"a busy store":              {"store.invalid", false, http.StatusServiceUnavailable},
		"the path style has worked": {"store.invalid", true, http.StatusForbidden},
	} {
		server := fakes3.Start(t)
		store := storeNamed(t, server, c.host)
		if c.hasWorked {
			if _, err := store.List(t.Context(), 1); err != nil {
				t.Fatal(err)
			}
		}

		var wasTried atomic.Bool
		server.SetFault(func(w http.ResponseWriter, r *http.Request, s3 http.Handler) {
			wasTried.CompareAndSwap(false, isVirtual(r))
			fakes3.Status(c.status, "Refused")(w, r, s3)
		})
		if err := store.Put(t.Context(), "small", nil); err == nil || wasTried.Load() {
			t.Errorf("%s: got %v, and the virtual host was tried: %t", name, err, wasTried.Load())
		}
	}
}
