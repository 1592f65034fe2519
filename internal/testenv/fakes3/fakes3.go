// Package fakes3 runs an S3 server inside a test. It checks conditional writes, but neither signatures nor permissions.
package fakes3

import (
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// Bucket is the name of the one bucket.
const Bucket = "backups"

// CredentialsFile is the content of a file with keys for the server.
const CredentialsFile = "[default]\naws_access_key_id = test-id\naws_secret_access_key = test-secret-key\n"

// Env returns variables with keys for the server. They also keep a client away from the metadata address.
func Env() environ.Vars {
	return environ.Vars{"AWS_ACCESS_KEY_ID=test-id", "AWS_SECRET_ACCESS_KEY=test-secret-key", "AWS_EC2_METADATA_DISABLED=true"}
}

// Fault handles a request in place of the server. It may pass the request on.
type Fault func(w http.ResponseWriter, r *http.Request, server http.Handler)

// Server is a running S3 server that keeps its objects in memory.
type Server struct {
	Backend  *s3mem.Backend // for changing objects behind the back of the clients
	Endpoint string
	fault    atomic.Pointer[Fault]
}

// Start starts a server on loopback, for the time of the test.
func Start(t testing.TB) *Server {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return Serve(t, listener)
}

// Serve is like Start, for a listener in any network.
func Serve(t testing.TB, listener net.Listener) *Server {
	t.Helper()
	s := &Server{Backend: s3mem.New()}
	if err := s.Backend.CreateBucket(Bucket); err != nil {
		t.Fatal(err)
	}

	s3 := gofakes3.New(s.Backend).Server()
	handle := func(w http.ResponseWriter, r *http.Request) {
		if fault := s.fault.Load(); fault != nil && *fault != nil {
			(*fault)(w, r, s3)
			return
		}
		s3.ServeHTTP(w, r)
	}

	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(handle)}}
	server.Start()
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})

	s.Endpoint = server.URL
	return s
}

// SetFault sends all requests through f from now on. nil ends the fault.
func (s *Server) SetFault(f Fault) { s.fault.Store(&f) }

// Location returns the location of a prefix in the bucket.
func (s *Server) Location(prefix string) bucket.Location {
	return bucket.Location{Bucket: Bucket, Prefix: prefix, Endpoint: s.Endpoint, Region: "us-east-1"}
}

// Store opens a prefix in the bucket.
func (s *Server) Store(t testing.TB, prefix string) *bucket.Store {
	t.Helper()
	store, err := bucket.Open(s.Location(prefix), bucket.Config{Env: Env()})
	if err != nil {
		t.Fatal(err)
	}
	return store
}

// LoseReply is a Fault that executes a request, and then closes the connection.
func LoseReply(_ http.ResponseWriter, r *http.Request, server http.Handler) {
	server.ServeHTTP(httptest.NewRecorder(), r)
	panic(http.ErrAbortHandler)
}

// Status returns a Fault that answers with an error of S3.
func Status(status int, code string) Fault {
	return func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		w.WriteHeader(status)
		_, _ = w.Write([]byte("<Error><Code>" + code + "</Code><Message>injected by the test</Message></Error>")) // the client may be gone
	}
}
