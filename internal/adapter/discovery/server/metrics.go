package server

import (
	"context"
	"fmt"
	"net/http"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// metrics are served at /metrics. No label takes an arbitrary value from a client.
type metrics struct {
	requests *prometheus.CounterVec
	seconds  *prometheus.HistogramVec
	expired  prometheus.Counter
	handler  http.Handler
}

func newMetrics(s *Server) metrics {
	r := prometheus.NewRegistry()
	m := metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "elastic_etcd_discovery_requests_total",
			Help: "Requests answered, by kind of path, method and status code.",
		}, []string{"what", "method", "code"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "elastic_etcd_discovery_request_seconds",
			Help:    "Duration of requests, excluding long polls.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 4, 8), // up to 8 s
		}, []string{"what"}),
		expired: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "elastic_etcd_discovery_expired_tokens_total",
			Help: "Expired tokens that this instance deleted.",
		}),
	}
	r.MustRegister(m.requests, m.seconds, m.expired, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		gauge("waiting_clients", "Number of open long polls.", nil, s.waiters.count),
		constantGauge("build_info", "The version of the service. The value is 1.",
			prometheus.Labels{"version": s.options.Version, "goversion": runtime.Version()}, 1),
		constantGauge("expire_seconds", expireHelp, prometheus.Labels{"tokens": "incomplete"}, s.options.Ages.Open.Seconds()),
		constantGauge("expire_seconds", expireHelp, prometheus.Labels{"tokens": "complete"}, s.options.Ages.Idle.Seconds()),
		storeCollector{s.cachedTotals})
	m.handler = promhttp.HandlerFor(r, promhttp.HandlerOpts{})
	return m
}

const expireHelp = "Age at which tokens are deleted: incomplete ones since their creation, complete ones since their last use. 0 means never."

func gauge(name, help string, labels prometheus.Labels, value func() float64) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "elastic_etcd_discovery_" + name, Help: help, ConstLabels: labels}, value)
}

func constantGauge(name, help string, labels prometheus.Labels, value float64) prometheus.Collector {
	return gauge(name, help, labels, func() float64 { return value })
}

func (m metrics) count(s Served) {
	m.requests.WithLabelValues(s.What, s.Method, strconv.Itoa(s.Code)).Inc()
	if !s.Polled {
		m.seconds.WithLabelValues(s.What).Observe(s.Took.Seconds())
	}
}

// Expired adds n to the metric of expired tokens. Call it from the callback of ExpireEvery.
func (s *Server) Expired(n int) { s.metrics.expired.Add(float64(n)) }

// knownMethod maps unusual methods to "other". Clients can send any method, so the number of label
// values would otherwise be unlimited.
func knownMethod(method string) string {
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodPut, http.MethodPost, http.MethodDelete:
		return method
	}
	return "other"
}

// recorder records the status code of a response, and whether the request was a long poll.
type recorder struct {
	http.ResponseWriter
	code   int
	polled bool
}

// WriteHeader records the first status code that is written.
func (r *recorder) WriteHeader(code int) {
	if r.code == 0 {
		r.code = code
	}
	r.ResponseWriter.WriteHeader(code)
}

// Unwrap gives a ResponseController access to the connection.
func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// status returns the status code. The default is 200.
func (r *recorder) status() int {
	if r.code == 0 {
		return http.StatusOK
	}
	return r.code
}

// storeCollector exports the totals of the store. It exports nothing while the store cannot be
// read.
type storeCollector struct {
	totals func() (Totals, error)
}

// Describe implements prometheus.Collector. It describes no metrics, which makes this an unchecked
// collector, because its metrics are not present in every scrape.
func (storeCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c storeCollector) Collect(to chan<- prometheus.Metric) {
	t, err := c.totals()
	if err != nil {
		return // totals has already reported the error
	}

	const tokens = "Stored tokens. A token is complete when all its initial members have registered."
	show := func(name, help string, value float64, state ...string) {
		labels := []string{"state"}[:len(state)]
		desc := prometheus.NewDesc("elastic_etcd_discovery_"+name, help, labels, nil)
		to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, state...)
	}

	show("tokens", tokens, float64(t.Complete), "complete")
	show("tokens", tokens, float64(t.Incomplete), "incomplete")
	show("awaited_founders", "Initial members that have not registered yet, summed over all tokens.", float64(t.Awaited))
	show("store_bytes", "Bytes in use in the store.", float64(t.Bytes))
	show("store_limit_bytes", "Size at which the store accepts only the initial members of existing tokens. 0 means no limit.", float64(t.Limit))
}

// Totals summarize all tokens of a store, for metrics.
type Totals struct {
	Complete, Incomplete int // tokens

	Awaited int   // initial members that have not registered yet
	Bytes   int64 // in use
	Limit   int64 // the value of Bytes at which only initial members can register; 0 = no limit
}

// Count adds one token, given its size and its number of registrations.
func (t *Totals) Count(size, registered int) {
	if registered >= size {
		t.Complete++
		return
	}
	t.Incomplete++
	t.Awaited += size - registered
}

const (
	// totalsCacheTime is how long Totals are reused. The store has to read all tokens to compute
	// them, and requests for metrics are not rate-limited.
	totalsCacheTime = time.Minute

	// totalsTimeout limits the time for counting. It is below Prometheus's default scrape timeout
	// of ten seconds.
	totalsTimeout = 8 * time.Second
)

// totals caches the last result of Store.Totals.
type totals struct {
	mu   sync.Mutex
	at   time.Time
	last Totals
	err  error
}

// cachedTotals returns Totals that are at most totalsCacheTime old. A failure is cached too, so it
// is reported only once in that time.
func (s *Server) cachedTotals() (Totals, error) {
	s.totals.mu.Lock()
	defer s.totals.mu.Unlock()
	if time.Since(s.totals.at) < totalsCacheTime {
		return s.totals.last, s.totals.err
	}

	ctx, cancel := context.WithTimeout(context.Background(), totalsTimeout)
	defer cancel()
	s.totals.last, s.totals.err = s.store.Totals(ctx)
	s.totals.at = time.Now()
	if s.totals.err != nil {
		s.options.Report(fmt.Errorf("metrics: %w", s.totals.err))
	}

	return s.totals.last, s.totals.err
}
