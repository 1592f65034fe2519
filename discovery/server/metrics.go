package server

import (
	"net/http"
	"runtime"
	"strconv"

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
	m := metrics{requests: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "elastic_etcd_discovery_requests_total",
		Help: "Requests answered, by kind of path, method and status code.",
	}, []string{"what", "method", "code"}), seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "elastic_etcd_discovery_request_seconds",
		Help:    "Duration of requests, excluding long polls.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 4, 8), // up to 8 s
	}, []string{"what"}), expired: prometheus.NewCounter(prometheus.CounterOpts{
		Name: "elastic_etcd_discovery_expired_tokens_total",
		Help: "Expired tokens that this instance deleted.",
	})}
	r.MustRegister(m.requests, m.seconds, m.expired, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		gauge("waiting_clients", "Number of open long polls.", nil, s.waiters.count),
		constantGauge("build_info", "The version of the service. The value is 1.", prometheus.Labels{"version": s.options.Version, "goversion": runtime.Version()}, 1),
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
