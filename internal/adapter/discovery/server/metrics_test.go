package server

import (
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
)

func TestMetricsText(t *testing.T) {
	s := startService(t, Options{Version: "v1", Ages: Ages{Open: time.Hour}, PollTimeout: time.Millisecond})
	s.store.Bound(1 << 30)
	full, open := s.newToken("1"), s.newToken("5")
	s.put(full+"/1", "a=http://a:1")
	s.put(open+"/1", "a=http://a:1")
	s.do("GET", open+"?wait=true", nil)
	s.srv.Expired(2)
	s.srv.Expired(1)
	re := s.do("GET", "/metrics", nil)
	for _, line := range []string{
		`elastic_etcd_discovery_build_info{goversion="` + runtime.Version() + `",version="v1"} 1`,
		`elastic_etcd_discovery_requests_total{code="201",method="PUT",what="member"} 2`,
		`elastic_etcd_discovery_request_seconds_count{what="new"} 2`,
		`elastic_etcd_discovery_waiting_clients 0`,
		`elastic_etcd_discovery_expired_tokens_total 3`,
		`elastic_etcd_discovery_expire_seconds{tokens="incomplete"} 3600`,
		`elastic_etcd_discovery_expire_seconds{tokens="complete"} 0`,
		`elastic_etcd_discovery_tokens{state="complete"} 1`,
		`elastic_etcd_discovery_tokens{state="incomplete"} 1`,
		`elastic_etcd_discovery_awaited_founders 4`,
		`elastic_etcd_discovery_store_limit_bytes 1.073741824e+09`,
	} {
		if !strings.Contains(re.body, "\n"+line+"\n") {
			t.Errorf("no %s", line)
		}
	}

	if problems, err := promlint.New(strings.NewReader(re.body)).Lint(); err != nil || len(problems) > 0 {
		t.Errorf("promlint: %v, %v", problems, err)
	}

	if t.Failed() {
		t.Log(re.body)
	}
}

// TestMetricsOfAFailedStore: metrics that do not depend on the store are still served. Scrapes read
// the store only occasionally, and its failure is reported once.
func TestMetricsOfAFailedStore(t *testing.T) {
	var reported []error
	s := startService(t, Options{Report: func(err error) { reported = append(reported, err) }})
	s.store.Close()
	for range 3 {
		re := s.do("GET", "/metrics", nil)
		if re.status != 200 || !strings.Contains(re.body, "elastic_etcd_discovery_build_info") || strings.Contains(re.body, "elastic_etcd_discovery_tokens") {
			t.Errorf("%d %s", re.status, re.body)
		}
	}
	if len(reported) != 1 || !strings.Contains(errors.Join(reported...).Error(), "metrics: count discovery tokens") {
		t.Errorf("reported: %v", reported)
	}
}
