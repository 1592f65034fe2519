package compat

import (
	"net/http"
	"net/http/httptest"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
)

// addService adds the routes and metrics that a running discovery service has.
func (n names) addService(t *testing.T) {
	t.Helper()
	store, err := server.Open(filepath.Join(t.TempDir(), "tokens.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()

	service, err := server.New(store, server.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer service.Close()

	n.addRoutes(service)
	n.addMetrics(t, ask(service, "GET", "/metrics"))
}

// addRoutes tries each method on each path, with a new token that has the member 1.
func (n names) addRoutes(service http.Handler) {
	for _, method := range []string{"GET", "HEAD", "PUT", "POST", "DELETE"} {
		token := path.Base(strings.TrimSpace(ask(service, "PUT", "/new").Body.String()))
		ask(service, "PUT", "/"+token+"/1?prevExist=false&value=n1%3Dhttp://10.0.0.1:2380")
		for _, route := range []string{"/new", "/health", "/metrics", "/TOKEN/_config/size", "/TOKEN/1", "/TOKEN"} {
			if code := ask(service, method, strings.Replace(route, "TOKEN", token, 1)).Code; code != http.StatusNotFound && code != http.StatusMethodNotAllowed {
				n.add("routes of the discovery service", method+route)
			}
		}
	}
}

func (n names) addMetrics(t *testing.T, answer *httptest.ResponseRecorder) {
	t.Helper()
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(answer.Body)
	if err != nil {
		t.Fatal(err)
	}

	for name, family := range families {
		if !strings.HasPrefix(name, "elastic_etcd_") {
			continue // a metric of Go's runtime
		}
		n.add("metrics of the discovery service", name)
		for _, label := range family.GetMetric()[0].GetLabel() {
			n.add("metrics of the discovery service", name+"{"+label.GetName()+"}")
		}
	}
}

func ask(service http.Handler, method, target string) *httptest.ResponseRecorder {
	answer := httptest.NewRecorder()
	service.ServeHTTP(answer, httptest.NewRequest(method, target, nil))
	return answer
}
