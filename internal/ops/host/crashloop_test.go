package host

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// crashingEtcd is this host's etcd, which never answers, and exits some time after the first probe.
type crashingEtcd struct {
	Probes
	exit   func()
	after  time.Duration
	fails  joiner.Failure // at its peer URL
	probes int
}

func (c *crashingEtcd) Look(context.Context, etcdapi.Where) etcdapi.Snapshot {
	if c.probes++; c.probes == 1 {
		time.AfterFunc(c.after, c.exit)
	}
	c.fails.URL = "http://10.0.0.4:2380"
	return etcdapi.Snapshot{Failures: []joiner.Failure{c.fails}}
}

func TestEtcdCrashesDuringProbe(t *testing.T) {
	hangUp := joiner.Failure{Denied: joiner.TLSFailed, Request: joiner.FailedRequest{TLS: true, Reset: true}}
	for name, c := range map[string]struct {
		etcd        crashingEtcd
		diagnoses   bool
		wantRunning bool
	}{
		"it crashes":                     {crashingEtcd{after: exitGrace / 2}, true, false},
		"it runs on":                     {crashingEtcd{after: time.Hour}, true, true},
		"it hangs":                       {crashingEtcd{after: exitGrace / 2, fails: joiner.Failure{Hangs: true}}, true, true},
		"it denies access":               {crashingEtcd{after: exitGrace / 2, fails: joiner.Failure{Denied: joiner.TLSFailed}}, true, true},
		"it crashes after the handshake": {crashingEtcd{after: exitGrace / 2, fails: hangUp}, true, false},
		"a command that writes":          {crashingEtcd{after: exitGrace / 2}, false, true},
	} {
		dir := realData(t)
		synctest.Test(t, func(t *testing.T) {
			h, _, _ := actor(t)
			h.Settings.Policy.DataDir = dir
			h.Settings.Diagnoses = c.diagnoses
			c.etcd.exit = startsEtcd(t, dir)
			h.Probes = &c.etcd

			o, err := h.Observe(t.Context())
			if err != nil || o.Disk.Running != c.wantRunning {
				t.Errorf("%s: running = %t, %v; want %t", name, o.Disk.Running, err, c.wantRunning)
			}
		})
	}
}
