package firstaid

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestAnswersAt(t *testing.T) {
	etcd := http.NewServeMux()
	etcd.HandleFunc("/version", func(http.ResponseWriter, *http.Request) {})
	stopped := httptest.NewServer(etcd)
	stopped.Close()

	for name, c := range map[string]struct {
		server *httptest.Server
		want   bool
	}{
		"etcd":            {httptest.NewServer(etcd), true},
		"etcd with TLS":   {httptest.NewTLSServer(etcd), false},
		"another program": {httptest.NewServer(http.NotFoundHandler()), false},
		"a closed port":   {stopped, false},
	} {
		url := strings.Replace(c.server.URL, "https:", "http:", 1)
		if got := answersAt(t.Context(), url); got != c.want {
			t.Errorf("%s: answersAt = %t, want %t", name, got, c.want)
		}
		c.server.Close()
	}
}
