package bucket_test

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

func withVariables(variables ...string) bucket.Config {
	return bucket.Config{Env: append(fakes3.Env(), variables...)}
}

func TestProxy(t *testing.T) {
	at := bucket.Location{Bucket: fakes3.Bucket, Endpoint: "http://store.invalid"}
	wantRead(t, open(t, at, withVariables("NO_PROXY=localhost", "HTTP_PROXY="+fakes3.Start(t).Endpoint)), "<nil>")
	wantRead(t, open(t, at, withVariables("NO_PROXY=localhost", "HTTP_PROXY=http://user:hunter2@127.0.0.1:1")), "through the proxy 127.0.0.1:1")
}

func TestPrivateCA(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { nameSigner(w, r, nil) }))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	at, ca := bucket.Location{Bucket: fakes3.Bucket, Endpoint: server.URL}, t.TempDir()+"/ca.pem"
	write(t, ca, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	wantRead(t, open(t, at, withVariables()), "set AWS_CA_BUNDLE")
	wantRead(t, open(t, at, withVariables("AWS_CA_BUNDLE="+ca)), "by test-id")
	wantRead(t, open(t, at, machine(t, "", files{hostFile: fakes3.CredentialsFile + "ca_bundle = " + ca})), "by test-id")
	wantRead(t, open(t, at, machine(t, "", files{hostFile: fakes3.CredentialsFile + "ca_bundle = /nonexistent"})), "ca_bundle")
}

func TestStoreNamesItsRegion(t *testing.T) {
	server := fakes3.Start(t)
	for _, redirect := range []func(http.ResponseWriter){
		func(w http.ResponseWriter) {
			w.Header().Set("X-Amz-Bucket-Region", "site_1:b")
			w.WriteHeader(http.StatusMovedPermanently)
		},
		func(w http.ResponseWriter) {
			http.Error(w, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>site_1:b</Region></Error>", http.StatusBadRequest)
		},
	} {
		server.SetFault(func(w http.ResponseWriter, r *http.Request, s3 http.Handler) {
			if !strings.Contains(r.Header.Get("Authorization"), "/site_1:b/") {
				redirect(w)
				return
			}
			s3.ServeHTTP(w, r)
		})
		s := server.Store(t, "etcd")
		if _, err := uploadRandom(t, s, 10); err != nil {
			t.Error(err)
		}
		if at, err := s.Resolve(t.Context(), s.Location()); err != nil || at.Region != "site_1:b" {
			t.Errorf("got %v, %v", at, err)
		}
	}
}

func TestWebPageIsNotAnEmptyBucket(t *testing.T) {
	server := fakes3.Start(t)
	for _, status := range []int{http.StatusOK, http.StatusNotFound} {
		server.SetFault(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
			w.WriteHeader(status)
			fmt.Fprint(w, "<html></html>")
		})
		s := server.Store(t, "etcd")
		wantRead(t, s, "read a in the bucket")
		if _, err := s.List(t.Context(), 1); err == nil {
			t.Errorf("HTTP %d counts as a listing", status)
		}
	}
}

func TestRequestsSuitGoogle(t *testing.T) {
	server := fakes3.Start(t)
	server.SetFault(func(w http.ResponseWriter, r *http.Request, s3 http.Handler) {
		if signature := r.Header.Get("Authorization"); strings.Contains(signature, "accept-encoding") || r.URL.Query().Has("x-id") {
			t.Errorf("%s %s with %s", r.Method, r.URL, signature)
		}
		s3.ServeHTTP(w, r)
	})
	s := server.Store(t, "etcd")
	testConditionalWrites(t, s)
	if _, err := uploadRandom(t, s, twoParts); err != nil {
		t.Error(err)
	}
}

// TestStoreRefusesPathStyle uses the server as a proxy, so that no name is resolved.
func TestStoreRefusesPathStyle(t *testing.T) {
	server := fakes3.Start(t)
	server.SetFault(func(w http.ResponseWriter, r *http.Request, s3 http.Handler) {
		if r.Host != fakes3.Bucket+".store.invalid" {
			fakes3.Status(http.StatusForbidden, "PathStyleDomainForbidden")(w, r, s3)
			return
		}
		r.URL.Path = "/" + fakes3.Bucket + r.URL.Path
		s3.ServeHTTP(w, r)
	})
	at := bucket.Location{Bucket: fakes3.Bucket, Endpoint: "http://store.invalid"}
	testConditionalWrites(t, open(t, at, withVariables("NO_PROXY=localhost", "HTTP_PROXY="+server.Endpoint)))
}
