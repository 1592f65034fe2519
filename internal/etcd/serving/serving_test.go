package serving

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestAnswersOfTheGateway(t *testing.T) {
	for want, a := range map[string]answer{
		"<nil>":               {400, `{"error":"etcdserver: user name is empty","code":3}`},
		"common name":         {400, "CommonName of client sending a request against gateway will be ignored and not used as expected\n"},
		"enable-grpc-gateway": {404, "404 page not found\n"},
		"bad certificate":     {503, `{"code":14,"message":"connection error: tls: bad certificate"}`},
		"415":                 {415, ""},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(a.status)
			_, _ = io.WriteString(w, a.body)
		}))
		if err := (Client{Identities: []*tls.Config{nil}}).Probe(t.Context(), Gateway, server.URL); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
		server.Close()
	}
}

// answers is a Prober that gives the same answers for the APIs at every URL.
type answers map[API]error

func (a answers) Probe(_ context.Context, api API, _ string) error { return a[api] }

func TestLosses(t *testing.T) {
	dead := errors.New("404")
	for name, c := range map[string]struct {
		before, after answers
		lost          bool
	}{
		"a gateway that starts to reject this host": {answers{}, answers{Gateway: errCommonName}, true},
		"one that always has":                       {answers{Gateway: errCommonName}, answers{Gateway: errCommonName}, false},
		"such a gateway is switched off":            {answers{Gateway: errCommonName}, answers{Gateway: dead}, true},
		"v2 without keys is switched off":           {answers{V2: errNoV2Keys}, answers{V2: dead}, false},
		"the last v2 key expires":                   {answers{}, answers{V2: errNoV2Keys}, false},
	} {
		before := probeServed(t.Context(), c.before, []string{"https://n1:2379"}, nil)
		if lost := probeLosses(t.Context(), c.after, before); (len(lost) > 0) != c.lost {
			t.Errorf("%s: %v", name, lost)
		}
	}
}

func TestExpected(t *testing.T) {
	for name, c := range map[string]struct{ advertised, listeners, next, want string }{
		"wildcards and sockets":         {"http://n1:1", "http://0.0.0.0:1 http://[::]:1 unix://s:0", "http://n1:1", "http://n1:1 http://127.0.0.1:1"},
		"a new address":                 {"http://n1:1", "", "http://[fd00::1]:1", "http://[fd00::1]:1"},
		"a new port":                    {"http://n1:1", "", "http://n1:2", "http://n1:1"},
		"https without a transition":    {"http://n1:1", "", "https://n1:1", "http://n1:1"},
		"the end of a transition":       {"http://n1:1", "https://n1:1", "https://n1:1", "https://n1:1"},
		"http is still advertised":      {"http://n1:1", "https://n1:1", "http://n1:1", "http://n1:1 https://n1:1"},
		"http for clients on this host": {"https://n1:1", "http://localhost:1", "https://n1:1", "https://n1:1 http://localhost:1"},
	} {
		before := probeServed(t.Context(), answers{GRPC: io.EOF, V2: io.EOF}, strings.Fields(c.advertised), strings.Fields(c.listeners))
		var got []string
		for _, e := range expectedEndpoints(before, strings.Fields(c.next)) {
			got = append(got, e.URL)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %s", name, got, c.want)
		}
	}
}

// servesAt is a member that serves only gRPC, at the URLs in this list.
type servesAt string

func (urls servesAt) Probe(_ context.Context, api API, url string) error {
	if api != GRPC || !slices.Contains(strings.Fields(string(urls)), url) {
		return io.EOF
	}
	return nil
}

func TestReturnFromAnUnlistedAddress(t *testing.T) {
	const listed, other, local = "https://vpn:1", "https://lan:1", "https://127.0.0.1:1"
	for name, c := range map[string]struct {
		before, after servesAt
		isLost        bool
	}{
		"back at the listed address":    {other + " " + local, listed + " " + local, false},
		"behind NAT":                    {other, other, false},
		"serves nowhere":                {other, "", true},
		"loopback is closed":            {other + " " + local, listed, true},
		"a second listener is not kept": {listed + " " + other, listed, true},
	} {
		members := []joiner.Member{{ID: 1, ClientURLs: []string{listed}}}
		g := Guard{Status: joiner.Status{Self: 1, Cluster: joiner.Cluster{Members: members}}, Prober: c.before}
		before := g.Served(t.Context(), strings.Fields(string(c.before)))

		g.Prober = c.after
		if err := g.probeAndUpdateRecord(t.Context(), record{Endpoints: before}, 0); (err != nil) != c.isLost {
			t.Errorf("%s: got %v, want a loss: %t", name, err, c.isLost)
		}
	}
}

func TestPredict(t *testing.T) {
	write := func(text []byte) string {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}

	withCertificate := func(usage ...x509.ExtKeyUsage) []string {
		key, _ := secret.NewKey()
		template := &x509.Certificate{ExtKeyUsage: usage}
		der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
		if err != nil {
			t.Fatal(err)
		}
		return []string{"--listen-client-urls=https://127.0.0.1:2379", "--trusted-ca-file=/ca.pem", "--cert-file=" + write(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))}
	}

	file := []string{"--config-file=" + write([]byte("name: n1\n"))}
	for name, c := range map[string]struct {
		flags []string
		minor int64
		want  string
	}{
		"defaults":                  {nil, 4, ""},
		"switched off":              {[]string{"--enable-grpc-gateway=false"}, 6, "the JSON gateway at https://n1:2379 (enable-grpc-gateway is off)"},
		"a file with 3.4":           {file, 4, "needs enable-grpc-gateway: true"},
		"a file with 3.5":           {file, 5, ""},
		"v2":                        {[]string{"--enable-v2=false"}, 5, "the v2 API"},
		"a certificate for servers": {withCertificate(x509.ExtKeyUsageServerAuth), 6, "clientAuth"},
		"one for clients, too":      {withCertificate(x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth), 6, ""},
	} {
		next := etcdconf.OfUnit(generator.Unit{Command: append([]string{"/nonexistent/etcd"}, c.flags...)}, "")
		next.Release = joiner.Release{Major: 3, Minor: c.minor}
		err := Guard{}.CheckNext(probeServed(t.Context(), answers{}, []string{"https://n1:2379"}, nil), next)
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestDeadGateways(t *testing.T) {
	members := []joiner.Member{{ID: 1, ClientURLs: []string{"https://n1:2379"}, Health: joiner.Health{QuorumConfirmed: true}}, {ID: 2, ClientURLs: []string{"https://n2:2379"}}}
	for name, c := range map[string]struct {
		answers answers
		dead    int
	}{
		"sound":                  {answers{}, 0},
		"dead":                   {answers{Gateway: io.EOF}, 1},
		"a port only for gRPC":   {answers{Gateway: io.EOF, plainHTTP: io.EOF}, 0},
		"a rejected certificate": {answers{Gateway: errCommonName}, 0},
	} {
		if dead := DeadGateways(t.Context(), c.answers, members); len(dead) != c.dead {
			t.Errorf("%s: %v", name, dead)
		}
	}
}

func TestStoredRecord(t *testing.T) {
	text, err := os.ReadFile("testdata/record-1.json")
	r := parseRecord(etcdapi.Key{Value: text})
	want := []Endpoint{{GRPC, "https://10.0.0.1:2379", true, false}, {Gateway, "https://127.0.0.1:2379", false, true}, {V2, "http://[::1]:2379", false, false}}
	if err != nil || !slices.Equal(r.Endpoints, want) || r.Lost == "" {
		t.Errorf("%+v, %v", r, err)
	}
	unusable := `{"endpoints":[{"api":"later","url":"http://n1:1"},{"api":"v2","url":"http://n1:1/other?"},{"api":"v2","url":"%"}]}`
	if r := parseRecord(etcdapi.Key{Value: []byte(unusable)}); len(r.Endpoints) > 0 {
		t.Errorf("%+v", r)
	}
}
