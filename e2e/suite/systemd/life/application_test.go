package life

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// application is a client that writes throughout the life. Its settings change only where the manual says so: it gets
// the addresses of new hosts, and new certificates when the CA changes.
type application struct {
	credentials
	writer  systemd.KeyWriter
	writing sync.WaitGroup
	v2Keys  int // the number of acknowledged writes to the v2 API
}

// credentials are empty for a cluster that serves http.
type credentials struct {
	files          map[string][]byte // by the names that client add uses
	tls            *tls.Config
	user, password string
}

// loadCredentials reads the applications' files from a directory of a host. They keep their first password.
func (l *life) loadCredentials(h *host, dir string) {
	files := map[string][]byte{}
	for _, name := range []string{"ca.pem", "client.pem", "client-key.pem"} {
		files[name] = []byte(h.Run("cat", dir+"/"+name))
	}

	pair, err := tls.X509KeyPair(files["client.pem"], files["client-key.pem"])
	l.must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(files["ca.pem"])

	l.app.files = files
	l.app.tls = &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}
	if l.app.user == "" {
		l.app.user = "patroni"
		l.app.password = strings.TrimSpace(h.Run("cat", dir+"/password"))
	}
}

func (l *life) startApplications() {
	l.startWriter()
	if l.kind.hasPatroni {
		l.startPatroni()
	}
}

// updateApplications gives the applications the current addresses and credentials.
func (l *life) updateApplications() {
	l.startWriter()
	if l.kind.hasPatroni {
		l.reloadPatroni()
	}
}

// restartApplications is like updateApplications, for a disaster after which the manual asks for a restart.
func (l *life) restartApplications() {
	l.updateApplications()
	if l.kind.hasPatroni {
		l.patroni.lab.RestartPatroni(l.patroni.Patroni)
	}
}

// startWriter starts or restarts the writer, with the current members and credentials.
func (l *life) startWriter() {
	l.app.stop()

	all := l.remote(l.members...)
	ctx, cancel := context.WithCancel(l.Context())
	l.app.writer.Cancel = cancel
	l.app.writer.Interval = time.Second
	l.app.writing.Go(func() {
		for pace := time.Tick(pollEvery); ctx.Err() == nil; <-pace { // a login fails without a quorum
			if c, err := all.connect(ctx); err == nil {
				l.app.writer.Run(ctx, c)
				_ = c.Close()
				return
			}
		}
	})
}

func (a *application) stop() {
	if a.writer.Cancel != nil {
		a.writer.Cancel()
	}
	a.writing.Wait()
}

// rewind stops the writer, and forgets the writes that a snapshot lacks: all but the first n, and those to the v2 API.
func (a *application) rewind(n int64) {
	a.stop()
	a.writer.Acknowledged.Store(n)
	a.v2Keys = 0
}

// endpoint is a way in which a client reaches etcd.
type endpoint struct {
	credentials
	from *host
	addr string // HOST:PORT, or for connect a list of them
}

func (l *life) remote(hosts ...*host) endpoint {
	return endpoint{l.app.credentials, l.workstation, addresses(hosts, ":2379")}
}

func (l *life) loopback(h *host) endpoint { return endpoint{l.app.credentials, h, "127.0.0.1:2379"} }

func (e endpoint) String() string { return e.addr + " from " + e.from.Name }

func (e endpoint) connect(ctx context.Context) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{
		Context:     ctx,
		Endpoints:   strings.Split(e.addr, ","),
		TLS:         e.tls,
		Username:    e.user,
		Password:    e.password,
		DialTimeout: attemptTimeout,
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(e.from.Dial), grpc.WithConnectParams(systemd.ReconnectSoon)},
		Logger:      zap.NewNop(),
	})
}

// request returns the body of the response to an HTTP request.
func (e endpoint) request(ctx context.Context, method, path string) (string, error) {
	scheme := "http://"
	if e.tls != nil {
		scheme = "https://"
	}

	request, err := http.NewRequestWithContext(ctx, method, scheme+e.addr+path, nil)
	if err != nil {
		return "", err
	}

	dial := func(ctx context.Context, _, addr string) (net.Conn, error) { return e.from.Dial(ctx, addr) }
	transport := http.Transport{DialContext: dial, TLSClientConfig: e.tls, DisableKeepAlives: true}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return "", fmt.Errorf("%s: %s", response.Status, body)
	}

	return string(body), err
}
