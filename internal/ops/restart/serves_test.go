package restart

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	ownURL = "http://192.0.2.1:2379"
	locked = "reload lock restart unlock"
)

// inWorld runs a test on the first of three members.
func inWorld(t *testing.T, name string, test func(*testing.T, *hosttest.World)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, hosttest.New(t, 3)) }) })
}

func startsWithout(w *hosttest.World, api serving.API) {
	w.Boot = func() {
		w.Started()
		clear(w.On)
		w.Fail(hosttest.Probe(api), errors.New("503"))
	}
}

func recordOfSecond(t *testing.T, w *hosttest.World, value string) string {
	name := serving.Prefix + joiner.ID(2).String()
	_ = w.Keys.Put(t.Context(), etcdapi.Key{Name: name, Value: []byte(value)})
	return name
}

func wantLost(t *testing.T, err error, says string) {
	t.Helper()
	if !errors.Is(err, serving.ErrLost) || exit.Code(err) != joiner.ExitNeedsHuman || !strings.Contains(err.Error(), says) {
		t.Errorf("got %v, want the loss of %s", err, says)
	}
}

func wantRestart(t *testing.T, w *hosttest.World, o Options) {
	t.Helper()
	result, err := runLocal(t.Context(), w, o)
	if left, _ := w.Keys.List(t.Context(), serving.Prefix); err != nil || result.Action == None || len(left) > 0 {
		t.Errorf("%s, with %d records left: %v", result.Action, len(left), err)
	}
}

func TestRestartThatLosesAnEndpoint(t *testing.T) {
	for api, name := range map[serving.API]string{serving.GRPC: "gRPC", serving.Gateway: "the JSON gateway", serving.V2: "the v2 API"} {
		inWorld(t, name, func(t *testing.T, w *hosttest.World) {
			startsWithout(w, api)
			for range 2 { // the second restart begins without the endpoint
				_, err := runLocal(t.Context(), w, Options{})
				wantLost(t, err, name+" at "+ownURL+" (503)")
			}
			if w.Events() != locked+" "+locked {
				t.Errorf("events: %s", w.Events())
			}
			wantLost(t, CheckServing(t.Context(), w.Host, w.Unit, false), name)
			wantLost(t, CheckServing(t.Context(), w.Host, w.Unit, true), name)
			startsWithout(w, "")
			wantRestart(t, w, Options{})
		})
	}

	inWorld(t, "on purpose", func(t *testing.T, w *hosttest.World) {
		startsWithout(w, serving.Gateway)
		_, err := runLocal(t.Context(), w, Options{})
		wantLost(t, err, "--ignore-lost-endpoints")
		wantRestart(t, w, Options{IgnoreLostEndpoints: true})
		wantRestart(t, w, Options{})
	})

	inWorld(t, "a repair takes back a wrong port", func(t *testing.T, w *hosttest.World) {
		startsAt := func(url string) {
			w.Boot = func() {
				w.Member(1).ClientURLs = []string{url}
				w.Started()
			}
		}
		startsAt("http://192.0.2.1:2479")
		_, err := runLocal(t.Context(), w, Options{})
		wantLost(t, err, ownURL)
		startsAt(ownURL)
		wantRestart(t, w, Options{})
	})

	inWorld(t, "after a failed start", func(t *testing.T, w *hosttest.World) {
		w.Boot = w.Crashed
		_, _ = runLocal(t.Context(), w, Options{})
		startsWithout(w, serving.Gateway)
		_, err := runLocal(t.Context(), w, Options{})
		wantLost(t, err, "the JSON gateway")
	})

	inWorld(t, "the whole client port", func(t *testing.T, w *hosttest.World) {
		w.Boot = func() {
			w.Started()
			w.Member(1).Health.QuorumConfirmed = false
			w.Fail(hosttest.Probe(serving.GRPC), errors.New("refused"))
		}
		_, err := runLocal(t.Context(), w, Options{})
		wantLost(t, err, "refused")
	})
}

func TestRestartThatLosesNothing(t *testing.T) {
	inWorld(t, "dead before", func(t *testing.T, w *hosttest.World) {
		startsWithout(w, serving.Gateway)
		w.Boot()
		w.Next.EtcdConf = etcdconf.OfEnviron([]string{"ETCD_ENABLE_GRPC_GATEWAY=false"})
		wantRestart(t, w, Options{})
	})

	inWorld(t, "a new address", func(t *testing.T, w *hosttest.World) {
		w.Boot = func() {
			w.Member(1).ClientURLs = []string{"http://192.0.2.9:2379"}
			w.Started()
		}
		wantRestart(t, w, Options{})
	})
}

func TestCertainLossIsRefusedBeforeTheStop(t *testing.T) {
	inWorld(t, "the gateway", func(t *testing.T, w *hosttest.World) {
		w.Next.EtcdConf = etcdconf.OfEnviron([]string{"ETCD_ENABLE_GRPC_GATEWAY=false"})
		_, real := runLocal(t.Context(), w, Options{})
		_, dry := runLocal(t.Context(), w, Options{DryRun: true})
		for _, err := range []error{real, dry, CheckServing(t.Context(), w.Host, w.Unit, true)} {
			if err == nil || !strings.Contains(err.Error(), "enable-grpc-gateway is off") || w.Events() != "reload" {
				t.Errorf("%v, after %q", err, w.Events())
			}
		}
		startsWithout(w, serving.Gateway)
		wantRestart(t, w, Options{IgnoreLostEndpoints: true})
	})
}

func TestNoSecondMemberLosesAnEndpoint(t *testing.T) {
	const pending, lost = `{"endpoints":[]}`, `{"endpoints":[],"lost":"the JSON gateway"}`
	inWorld(t, "another has", func(t *testing.T, w *hosttest.World) {
		recordOfSecond(t, w, lost)
		_, err := runLocal(t.Context(), w, Options{})
		if wantLost(t, err, `member "n2"`); w.Events() != "reload" {
			t.Errorf("events: %s", w.Events())
		}
		wantRestart(t, w, Options{IgnoreLostEndpoints: true})
	})

	inWorld(t, "another is still comparing", func(t *testing.T, w *hosttest.World) {
		recordOfSecond(t, w, pending)
		time.AfterFunc(serving.Grace, func() { recordOfSecond(t, w, lost) })
		_, err := runLocal(t.Context(), w, Options{})
		if wantLost(t, err, `member "n2"`); w.Events() != "reload lock unlock" {
			t.Errorf("events: %s", w.Events())
		}
	})

	inWorld(t, "a member fails during that wait", func(t *testing.T, w *hosttest.World) {
		recordOfSecond(t, w, pending)
		w.On[hosttest.Observe] = func() error {
			if own, _ := w.Keys.Get(t.Context(), serving.Prefix+joiner.ID(1).String()); own.Revision != 0 {
				w.Down(3)
			}
			return nil
		}
		if result, err := runLocal(t.Context(), w, Options{}); err == nil || result.Action != None {
			t.Errorf("%s: %v", result.Action, err)
		}
	})

	inWorld(t, "its command was killed", func(t *testing.T, w *hosttest.World) {
		recordOfSecond(t, w, pending)
		if _, err := runLocal(t.Context(), w, Options{}); err != nil || !strings.Contains(w.Log.String(), "has not confirmed") {
			t.Errorf("%v\n%s", err, &w.Log)
		}
	})
}
