package bench

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// The discovery benchmarks run the same workload on three servers, one after the other: elastic-etcd backed by a file,
// elastic-etcd backed by an etcd 3.6, and the v2 key API of etcd 3.5, which is the last version that serves this
// protocol. A figure with an "x" is the ratio to that etcd 3.5. A ratio above one means slower, or more memory.

// registryServer is a running server for discovery tokens.
type registryServer struct {
	name   string
	with   string // how it differs from the others, for a row of the table
	base   string // the URL without the token
	pid    int
	create func(size int) (token string, err error) // returns the URL of the token
	client *http.Client
}

const v2Keys = "the v2 keys of etcd 3.5"

// asOperators undoes the settings with which the tests save CPU time: if these variables are empty, Go uses its
// defaults. Otherwise the comparison would be with an etcd that never collects garbage.
var asOperators = []string{"GOMAXPROCS=", "GOGC=", "GOMEMLIMIT="}

func newClient() *http.Client {
	return &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64, DialContext: (&net.Dialer{Timeout: 10 * time.Second}).DialContext}}
}

// startService starts elastic-etcd's service without rate limits, because all requests
// come from one address.
func startService(b *testing.B, lab *cluster.Lab, name string, store ...string) *registryServer {
	b.Helper()
	addr := lab.Addr() + ":8087"
	run := lab.ElasticStart(cluster.Command{Timeout: time.Hour, Env: asOperators, Args: append([]string{"discovery", "serve", "--listen", addr, "--rate=0", "--new-rate=0"}, store...)})
	lab.WaitFor("the service to serve", scenario.Logged(run, "serving discovery at"))
	s := &registryServer{name: name, base: "http://" + addr, pid: run.Pid(), client: newClient()}
	s.create = func(size int) (string, error) {
		return s.ask(http.MethodGet, fmt.Sprintf("%s/new?size=%d", s.base, size), nil)
	}
	return s
}

// startEtcd starts a single-member etcd cluster.
func startEtcd(b *testing.B, lab *cluster.Lab, version string, args ...string) *cluster.Host {
	b.Helper()
	h := lab.Host(version)
	h.Launch(asOperators, slices.Concat(h.MachineFlags(), h.IdentityFlags(), args, []string{"--initial-cluster=" + cluster.InitialCluster(h)})...)
	lab.WaitHealthy(1, h)
	return h
}

// startV2 starts the etcd for the comparison.
func startV2(b *testing.B, lab *cluster.Lab) *registryServer {
	b.Helper()
	h := startEtcd(b, lab, "3.5", "--enable-v2")
	s := &registryServer{name: "v2", base: h.ClientURL() + "/v2/keys/_etcd/registry", pid: h.Etcd().Pid(), client: newClient()}
	s.create = func(size int) (string, error) {
		secret := make([]byte, 16)
		rand.Read(secret)
		token := s.base + "/" + hex.EncodeToString(secret)
		_, err := s.ask(http.MethodPut, token+"/_config/size", url.Values{"value": {strconv.Itoa(size)}})
		return token, err
	}
	return s
}

func (s *registryServer) ask(method, url string, form url.Values) (string, error) {
	req, err := http.NewRequest(method, url, strings.NewReader(form.Encode()))
	if err != nil {
		return "", err
	}

	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	res, err := s.client.Do(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()

	body, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode >= 300 {
		err = fmt.Errorf("%s %s: %s: %s", method, url, res.Status, body)
	}

	return string(body), err
}

func (s *registryServer) register(token string, i int) error {
	form := url.Values{"value": {fmt.Sprintf("m%d=http://h%d:2380", i, i)}}
	_, err := s.ask(http.MethodPut, fmt.Sprintf("%s/%x?prevExist=false", token, i+1), form)
	return err
}

// discoveryServers starts the servers to compare. etcd's own server comes last.
func discoveryServers(b *testing.B) []*registryServer {
	b.Helper()
	lab := cluster.New(b)
	at := startEtcd(b, lab, scenario.BenchmarkVersion)
	file := startService(b, lab, "file", "--data", filepath.Join(lab.Dir(), "bench.db"))
	etcd := startService(b, lab, "etcd", "--endpoints", at.ClientURL())
	etcd.with = ", with `--endpoints`"
	return []*registryServer{file, etcd, startV2(b, lab)}
}

// each calls do n times from several workers and returns the total time.
func each(b *testing.B, workers, n int, do func(i int) error) time.Duration {
	b.Helper()
	var all sync.WaitGroup
	var next atomic.Int64
	start := time.Now()
	for range workers {
		all.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				if err := do(i); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}

	all.Wait()
	return time.Since(start)
}

// reportEach reports the time per operation of each server, and the ratios.
func reportEach(b *testing.B, servers []*registryServer, took map[string]time.Duration, things int) {
	b.Helper()
	bare := took[servers[len(servers)-1].name]
	for _, s := range servers {
		b.ReportMetric(float64(took[s.name])/float64(time.Microsecond)/float64(things), "us/"+s.name)
		if s.name != "v2" {
			b.ReportMetric(float64(took[s.name])/float64(bare), "x-"+s.name)
		}
	}
	b.ReportMetric(0, "ns/op")
}

// BenchmarkDiscoveryRegister creates 200 tokens per round and registers three initial members with each. Up to 32
// requests run at once.
func BenchmarkDiscoveryRegister(b *testing.B) {
	const tokens, members, workers = 200, 3, 32
	servers := discoveryServers(b)
	took, perRound := map[string]time.Duration{}, map[string][]time.Duration{}
	for b.Loop() {
		for _, s := range servers {
			urls := make([]string, tokens)
			round := each(b, workers, tokens, func(i int) (err error) {
				urls[i], err = s.create(members)
				return err
			})
			round += each(b, workers, tokens*members, func(i int) error { return s.register(urls[i/members], i%members) })
			took[s.name] += round
			perRound[s.name] = append(perRound[s.name], round)
		}
	}

	reportEach(b, servers, took, b.N*tokens*(1+members))
	for _, s := range servers[:2] {
		each := took[s.name] / time.Duration(b.N*tokens*(1+members))
		row(b, "register with the discovery service"+s.with, short(each), withSpread(rounds{perRound[s.name], perRound["v2"]}.ratios(), v2Keys))
	}
}

// BenchmarkDiscoveryBootstrap runs the requests of etcd's initial members for 200 clusters of
// three at once: read the size, list, register, and wait for the others.
func BenchmarkDiscoveryBootstrap(b *testing.B) {
	const tokens, members = 200, 3
	servers := discoveryServers(b)
	took := map[string]time.Duration{}
	for b.Loop() {
		for _, s := range servers {
			urls := make([]string, tokens)
			each(b, 16, tokens, func(i int) (err error) {
				urls[i], err = s.create(members)
				return err
			})
			took[s.name] += each(b, tokens*members, tokens*members, func(i int) error { return s.bootstrap(urls[i/members], i%members, members) })
		}
	}

	reportEach(b, servers, took, b.N*tokens*members)
}

var createdIndex = regexp.MustCompile(`"createdIndex":(\d+)`)

// bootstrap sends the same requests as etcd's discovery client (v2discovery/discovery.go).
func (s *registryServer) bootstrap(token string, i, members int) error {
	if _, err := s.ask(http.MethodGet, token+"/_config/size", nil); err != nil {
		return err
	}

	if err := s.register(token, i); err != nil {
		return err
	}

	list, err := s.ask(http.MethodGet, token, nil)
	if err != nil {
		return err
	}

	last := 0
	for _, m := range createdIndex.FindAllStringSubmatch(list, -1) {
		n, err := strconv.Atoi(m[1])
		if err != nil {
			return err
		}
		last = max(last, n)
	}

	for n := strings.Count(list, `"value"`); n < members; n++ {
		event, err := s.ask(http.MethodGet, fmt.Sprintf("%s?wait=true&recursive=true&waitIndex=%d", token, last+1), nil)
		if err != nil {
			return err
		}
		m := createdIndex.FindStringSubmatch(event)
		if m == nil {
			return fmt.Errorf("event without an index: %q", event)
		}
		if last, err = strconv.Atoi(m[1]); err != nil {
			return err
		}
	}

	return nil
}

// BenchmarkDiscoveryWait lets 3000 clients wait, ten per token, and wakes them with one registration per token. It
// reports the memory per client, based on how much the server has grown since it started, because Go keeps the memory
// of earlier rounds and reuses it.
func BenchmarkDiscoveryWait(b *testing.B) {
	const waiters, perToken = 3000, 10
	servers := discoveryServers(b)
	took := map[string]time.Duration{}
	bytes, before := map[string]float64{}, map[string]int{}
	for _, s := range servers {
		before[s.name] = memory(b, s.pid)
	}

	for b.Loop() {
		for _, s := range servers {
			urls := make([]string, waiters/perToken)
			each(b, 16, len(urls), func(i int) (err error) {
				urls[i], err = s.create(5)
				return err
			})
			wait := s.waiters(b, urls, waiters)
			bytes[s.name] += float64(memory(b, s.pid)-before[s.name]) / waiters
			took[s.name] += timed(func() {
				each(b, 16, len(urls), func(i int) error { return s.register(urls[i], 1) })
				wait()
			})
			s.client.CloseIdleConnections()
		}
	}

	reportEach(b, servers, took, b.N*waiters)
	for _, s := range servers[:2] {
		row(b, "memory of a client that waits there"+s.with, fmt.Sprintf("%.0f KiB", bytes[s.name]/1024/float64(b.N)), fmt.Sprintf("%.2f × %s", bytes[s.name]/bytes["v2"], v2Keys))
	}
}

// waiters starts n waiting clients and returns when the server serves all of them. The
// returned function waits until all have received their event.
func (s *registryServer) waiters(b *testing.B, urls []string, n int) (wait func()) {
	b.Helper()
	client := newClient()
	ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
	var served, woken sync.WaitGroup
	served.Add(n)
	for i := range n {
		woken.Go(func() {
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, urls[i%len(urls)]+"?wait=true&recursive=true", nil)
			var res *http.Response
			if err == nil {
				res, err = client.Do(req)
			}

			served.Done()
			if err != nil {
				b.Error(err)
				return
			}
			defer res.Body.Close()

			body, err := io.ReadAll(res.Body)
			if err != nil || !strings.Contains(string(body), "m1=http://h1:2380") {
				b.Errorf("woken by %q, %v", body, err)
			}
		})
	}

	served.Wait()
	return func() { woken.Wait(); cancel(); client.CloseIdleConnections() }
}

var residentMemory = regexp.MustCompile(`(?m)^RssAnon:\s+(\d+) kB`)

// memory returns the private memory of a process in bytes.
func memory(b *testing.B, pid int) int {
	b.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		b.Fatal(err)
	}

	m := residentMemory.FindSubmatch(status)
	if m == nil {
		b.Fatalf("no RssAnon: %s", status)
	}

	n, err := strconv.Atoi(string(m[1]))
	if err != nil {
		b.Fatal(err)
	}

	return n << 10
}
