package tokenstate

import (
	"net/http"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestExpiredHeartbeatIsSeenFromOutside(t *testing.T) {
	s3, ctx := fakes3.Start(t), t.Context()
	token, err := tokenstore.Open(s3.Store(t, "etcd/3-c6aa0fc3271acdf4bb42ce23f728353e"))
	if err != nil {
		t.Fatal(err)
	}

	o := hosttest.New(t, 3).Observation()
	if _, err := WriteHeartbeat(ctx, token, o, tokenstore.Beat{}); err != nil {
		t.Fatal(err)
	}

	o.Disk = joiner.Disk{}
	for age, isExpired := range map[time.Duration]bool{time.Minute: false, time.Hour: true} {
		s3.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			w.Header().Set("Date", time.Now().Add(age).UTC().Format(http.TimeFormat))
			next.ServeHTTP(w, r)
		})
		if problem := FindProblem(ctx, token, joiner.Policy{}, o); (problem != nil) != isExpired {
			t.Errorf("after %s: %+v", age, problem)
		}
	}
}
