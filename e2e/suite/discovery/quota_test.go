package discovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server/etcdstore"
)

// clientAt sends requests from one local address and returns the status with the
// answer.
type clientAt struct{ http.Client }

func newClientAt(addr string) *clientAt {
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(addr)}}
	return &clientAt{http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DialContext: dialer.DialContext}}}
}

func (c *clientAt) ask(ctx context.Context, method, url string, form url.Values) (int, string, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(form.Encode()))
	if err != nil {
		return 0, "", err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	res, err := c.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	return res.StatusCode, string(body), err
}

// TestDiscoveryServiceOneAddress creates and completes tokens from one address until the service refuses, which it does
// once that address has used an eighth of the store. Other addresses are still served, also after a restart.
func TestDiscoveryServiceOneAddress(t *testing.T) {
	slots.Parallel(t)
	for name, store := range map[string]func(*cluster.Lab) []string{
		"file": func(lab *cluster.Lab) []string { return []string{"--data=" + lab.Dir() + "/d.db", "--data-limit=16"} },
		"etcd": func(lab *cluster.Lab) []string {
			at := lab.Host("3.6") // 3.6 reports its quota
			at.Start(append(at.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(at), "--quota-backend-bytes=20000000")...)
			lab.WaitHealthy(1, at)
			return []string{"--endpoints=" + at.ClientURL()}
		},
	} {
		t.Run(name, func(t *testing.T) {
			slots.Parallel(t)
			lab := cluster.New(t)
			s := &oneService{T: t, lab: lab, url: "http://" + lab.Addr() + ":8087", store: store(lab)}
			s.start()
			attacker, other := newClientAt(lab.Addr()), newClientAt(lab.Addr())
			made := s.fill(attacker)
			if most := 2<<20/16<<10 + 1; made < 50 || made > most {
				t.Errorf("%d tokens were created, want at most %d", made, most)
			}

			s.want(other, 200)
			if err := s.run.TryKill(); err != nil {
				t.Fatal(err)
			}

			s.start()
			s.want(attacker, 429)
			s.want(other, 200)
		})
	}
}

// oneService is a discovery service that can be restarted.
type oneService struct {
	*testing.T
	lab   *cluster.Lab
	url   string
	store []string
	run   *cluster.Running
}

func (s *oneService) start() {
	s.Helper()
	args := append([]string{"discovery", "serve", "--listen", strings.TrimPrefix(s.url, "http://")}, s.store...)
	s.run = s.lab.ElasticStart(cluster.Command{Timeout: time.Hour, Args: args})
	s.lab.WaitFor("the service to serve", func(ctx context.Context) error {
		_, err := ask(ctx, http.MethodGet, s.url+"/health", nil)
		return err
	})
}

// fill creates and completes tokens of size 1 until the service refuses. It returns
// their number.
func (s *oneService) fill(from *clientAt) (n int) {
	s.Helper()
	for ; ; n++ {
		code, body, err := from.ask(s.Context(), http.MethodPost, s.url+"/new?size=1", nil)
		if err != nil {
			s.Fatal(err)
		}
		if code == http.StatusTooManyRequests && strings.Contains(body, "--address-limit") {
			return n
		}
		if code == http.StatusOK {
			code, body, err = from.ask(s.Context(), http.MethodPut, body+"/1?prevExist=false", url.Values{"value": {fmt.Sprintf("n%d=http://h%d:1", n, n)}})
		}
		if err = errors.Join(err, s.Context().Err()); err != nil || code != http.StatusCreated {
			s.Fatalf("token %d: %d %s, %v", n, code, body, err)
		}
	}
}

// want creates a token and checks the status.
func (s *oneService) want(from *clientAt, want int) {
	s.Helper()
	if code, body, err := from.ask(s.Context(), http.MethodPost, s.url+"/new?size=1", nil); code != want || err != nil {
		s.Errorf("a token: %d %s, %v; want %d", code, body, err, want)
	}
}

// TestDiscoveryServiceDelete boots hosts with a deleted token. A new host is refused. The members of the existing
// cluster keep working.
func TestDiscoveryServiceDelete(t *testing.T) {
	s := scenario.New(t, 1)
	secret := s.Lab.Dir() + "/secret"
	r := s.Lab.Elastic("discovery", "new", "--server", s.Discovery.URL, "--size=1", "--secret-file", secret)
	if r.Code != 0 || r.Stderr != "" {
		t.Fatalf("new: %s", r)
	}

	s.Token = strings.TrimSpace(r.Stdout)
	hosts := s.Lab.Hosts(2, "3.6")
	s.Bootstrap(hosts[0])
	if r := s.Lab.Elastic("discovery", "delete", s.Token, "--secret-file", secret); r.Code != 0 || r.Stdout != "" {
		t.Errorf("delete: %s", r)
	}

	if r := s.Elastic(hosts[1], "-cluster-size=3"); r.Code != 78 || !strings.Contains(r.Stderr, "reason=discovery-token-unknown") {
		t.Errorf("a fresh host: %s", r)
	}

	s.Want(s.Elastic(hosts[0]), 0, "resume-running")
	hosts[0].Kill()
	s.Want(s.Elastic(hosts[0]), 0, "resume-unconfirmed or resume-member")
}

// TestDiscoveryServiceSweep deletes tokens directly in the etcd, as an older service or
// an operator would. They stop counting for the quota of the address that created them,
// and are subtracted only once.
func TestDiscoveryServiceSweep(t *testing.T) {
	slots.Parallel(t)
	lab := cluster.New(t)
	at := lab.Host("3.5")
	lab.Found(at)
	store, err := etcdstore.Open(etcdstore.Config{Endpoints: []string{at.ClientURL()}, Quota: server.Quota{Tokens: 150}})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()

	create := func(n int) error {
		return store.Create(t.Context(), fmt.Sprintf("%032x", n), server.NewToken{Size: 1, By: "10.0.0.1/32"})
	}

	for n := range 150 {
		if err := create(n); err != nil {
			t.Fatal(err)
		}
	}

	if err := create(150); !errors.Is(err, server.ErrQuota) {
		t.Errorf("one more: %v", err)
	}

	for n := 20; n < 150; n++ { // more than fit into one transaction
		if _, err := at.Client().Delete(t.Context(), fmt.Sprintf("/elastic-etcd/discovery-v1/tokens/%032x", n)); err != nil {
			t.Fatal(err)
		}
	}

	for range 2 {
		if n, err := store.Expire(t.Context(), time.Time{}, time.Time{}); n != 0 || err != nil {
			t.Errorf("%d have expired, %v", n, err)
		}
	}

	for n := 150; n < 281; n++ {
		if err := create(n); errors.Is(err, server.ErrQuota) != (n == 280) {
			t.Errorf("token %d: %v", n, err)
		}
	}

	for _, n := range []int{0, 150} {
		if _, err := store.Load(t.Context(), fmt.Sprintf("%032x", n)); err != nil {
			t.Errorf("token %d: %v", n, err)
		}
	}
}
