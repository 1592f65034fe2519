package fleetlock

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestFleetLockHandler(t *testing.T) {
	log := logrus.New()
	log.Out = io.Discard
	const good = `{"client_params": {"id": "a", "group": "default"}}`
	waits := joiner.Plan{Reason: joiner.QuorumAtRisk, Text: "2 of 3 voters are healthy"}
	for name, c := range map[string]struct {
		method, path, body string
		plain              bool // without the header of the protocol
		may                bool
		err                error
		code               int
		says               string
	}{
		"granted":     {path: "pre-reboot", body: good, may: true, code: 200},
		"not granted": {path: "pre-reboot", body: good, code: 409, says: `{"kind":"quorum-at-risk","value":"2 of 3 voters are healthy"}`},
		"back":        {path: "steady-state", body: good, may: true, code: 200},
		"an error":    {path: "steady-state", body: good, err: errors.New("no systemd"), code: 500, says: "no systemd"},
		"no header":   {path: "pre-reboot", body: good, plain: true, may: true, code: 400, says: "fleet-lock-protocol"},
		"no client":   {path: "pre-reboot", body: `{}`, may: true, code: 400, says: "client_params"},
		"too long":    {path: "pre-reboot", body: strings.Repeat(" ", maxRequest+1), may: true, code: 400, says: "too large"},
		"a GET":       {method: http.MethodGet, path: "pre-reboot", body: good, may: true, code: 405},
	} {
		t.Run(name, func(t *testing.T) {
			if c.method == "" {
				c.method = http.MethodPost
			}

			r := httptest.NewRequest(c.method, "/v1/"+c.path, strings.NewReader(c.body))
			if !c.plain {
				r.Header.Set("fleet-lock-protocol", "true")
			}

			w := httptest.NewRecorder()
			answer := func(context.Context) (bool, joiner.Plan, error) { return c.may, waits, c.err }
			handler(log, answer, answer).ServeHTTP(w, r)
			if w.Code != c.code || !strings.Contains(w.Body.String(), c.says) {
				t.Errorf("got %d %s", w.Code, w.Body)
			}
		})
	}
}

func TestListenLocally(t *testing.T) {
	for _, address := range []string{"", ":8088", "0.0.0.0:8088", "10.0.0.1:8088", "localhost:8088", "127.0.0.1"} {
		if l, err := Listen(address); err == nil {
			l.Close()
			t.Errorf("%s: listens", address)
		}
	}
}
