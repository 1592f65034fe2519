package restart

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/adapter/preflight"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// peerPorts is a cluster in which some members give this answer to the certificate of the next start.
type peerPorts struct {
	host.Probes
	answer joiner.PeerAnswer
	from   []joiner.ID
}

func (p peerPorts) ProbePeerPorts(_ context.Context, _ etcdapi.PeerDialer, members []joiner.Member) (answers []joiner.PeerAnswer) {
	for _, m := range members {
		var a joiner.PeerAnswer
		if slices.Contains(p.from, m.ID) {
			a = p.answer
		}
		a.Member, a.URL = m.ID, m.PeerURLs[0]
		answers = append(answers, a)
	}
	return answers
}

func peersAnswer(a joiner.PeerAnswer, from ...joiner.ID) func(*hosttest.World) {
	return func(w *hosttest.World) {
		w.Next.Dialer, w.Parts.Probes = &etcdapi.PeerDialer{}, peerPorts{w.Host.API().Probes, a, from}
	}
}

func nextStartHas(variable string) func(*hosttest.World) {
	return func(w *hosttest.World) {
		w.Next.Next = startcheck.Of(w.Loaded, etcdconf.OfEnviron([]string{variable}))
	}
}

func lacksCertificate(w *hosttest.World) {
	w.Next.Policy.PeerURLs = []string{"https://192.0.2.1:2380"}
	w.Next.OwnCerts = preflight.Files{Cert: filepath.Join(w.Unit.HostRoot, "peer.pem"), Key: filepath.Join(w.Unit.HostRoot, "peer.key")}
}

func hasEmptyDataDir(w *hosttest.World) {
	w.Next.Policy.DataDir, w.Next.Policy.Announces = w.Unit.HostRoot, true
}

func notWired(change func(*hosttest.World)) func(*hosttest.World) {
	return func(w *hosttest.World) { w.Loaded.Wired = false; change(w) }
}

// The last of five members is the leader. In a row without an error, etcd must be allowed to restart.
func TestNoStopIfTheNextStartWouldFail(t *testing.T) {
	rejects := joiner.PeerAnswer{Error: "bad certificate", Rejects: true}
	badSetting := nextStartHas("ETCD_LISTEN_CLIENT_URLS=ftp://192.0.2.1:2379")
	for name, c := range map[string]struct {
		prepare func(*hosttest.World)
		err     string
	}{
		"the leader rejects the certificate": {peersAnswer(rejects, 5), "TLS to http://192.0.2.5:2380 fails"},
		"most followers reject it":           {peersAnswer(rejects, 2, 3, 4), "TLS to http://192.0.2.2:2380 fails"},
		"one follower rejects it":            {peersAnswer(rejects, 2), ""},
		"the leader's clock is wrong":        {peersAnswer(joiner.PeerAnswer{Error: "expired", Rejects: true, Dated: true}, 5), ""},
		"the leader does not answer":         {peersAnswer(joiner.PeerAnswer{Error: "timeout"}, 5), ""},
		"the certificate is missing":         {lacksCertificate, "peer.pem"},
		"the start would be refused":         {hasEmptyDataDir, "has none of its data"},
		"the start cannot be decided":        {fails(hosttest.Observe, errInjected), "would fail: injected"},
		"no decision precedes the start":     {notWired(hasEmptyDataDir), ""},
		"etcd would reject a setting":        {badSetting, "LISTEN_CLIENT_URLS"},
		"also without a decision":            {notWired(badSetting), "LISTEN_CLIENT_URLS"},
		"a package is missing":               {func(w *hosttest.World) { w.Next.Etcd.Lacks = &joiner.Lack{Text: "no package"}; w.Loaded.Wired = false }, "no package"},
		"the unit may bring the program":     {notWired(func(w *hosttest.World) { lacksProgram(w); w.Loaded.Execution.OwnRoot = true }), ""},
		"etcd is down already":               {func(w *hosttest.World) { badSetting(w); w.Stopped() }, ""},
	} {
		simulated(t, name, 5, func(t *testing.T, w *hosttest.World) {
			c.prepare(w)
			dry, real := outcome{"", 78, c.err}, outcome{"reload", 78, c.err}
			if c.err == "" {
				dry, real = outcome{}, outcome{events: "reload lock restart unlock"}
			}

			if !w.Loaded.Up {
				real.events = "reload restart"
			}

			dry.check(t, w, Check(t.Context(), w.Host, w.Unit))
			_, err := runLocal(t.Context(), w, Options{DryRun: true})
			dry.check(t, w, err)
			_, err = runLocal(t.Context(), w, Options{})
			real.check(t, w, err)
		})
	}
}

func TestInterruptedCheckIsNoConsent(t *testing.T) {
	simulated(t, "interrupted", 3, func(t *testing.T, w *hosttest.World) {
		ctx, interrupt := context.WithCancel(t.Context())
		interrupt()
		outcome{"", 75, "canceled"}.check(t, w, Check(ctx, w.Host, w.Unit))
	})
}

func TestDryRunNeedsTheCluster(t *testing.T) {
	simulated(t, "no observation", 3, func(t *testing.T, w *hosttest.World) {
		notWired(fails(hosttest.Observe, errInjected))(w)
		_, err := runLocal(t.Context(), w, Options{DryRun: true})
		outcome{"", 78, "injected"}.check(t, w, err)
	})
}

// A rolling operation may restart a member that has lost an endpoint only if its settings have changed.
func TestOnlyAChangeCanRepairALostEndpoint(t *testing.T) {
	simulated(t, "the gateway", 3, func(t *testing.T, w *hosttest.World) {
		if err := RecordStart(w.Host.Settings(), w.Unit); err != nil {
			t.Fatal(err)
		}
		startsWithout(w, serving.Gateway)
		_, _ = runLocal(t.Context(), w, Options{})
		wantLost(t, CheckServing(t.Context(), w.Host, w.Unit, true), "the JSON gateway")
		w.Next.Prioritized = true
		wantLost(t, CheckServing(t.Context(), w.Host, w.Unit, false), "the JSON gateway")
		if err := CheckServing(t.Context(), w.Host, w.Unit, true); err != nil {
			t.Errorf("with other settings: %v", err)
		}
	})
}

func TestOldPatroni(t *testing.T) {
	type scene struct {
		*hosttest.World
		patroni *hosttest.Patroni
		options *Options
	}
	const pause = "patronictl -c FILE pause --wait pg1"
	for name, c := range map[string]struct {
		change  func(scene)
		refused bool
		says    string
	}{
		"not paused":          {func(scene) {}, true, pause},
		"a dry run":           {func(s scene) { s.options.DryRun = true }, true, pause},
		"paused":              {func(s scene) { s.patroni.Paused = true }, false, "resume --wait pg1"},
		"with the fix":        {func(s scene) { s.patroni.Version = "4.0.8" }, false, ""},
		"auth is off":         {func(s scene) { s.patroni.AuthOff = true }, false, ""},
		"ignored":             {func(s scene) { s.options.ProtectPatroni = false }, false, pause},
		"keys cannot be read": {func(s scene) { s.patroni.Unreadable = errors.New("permission denied") }, false, "permission denied"},
		"an alarm":            {func(s scene) { s.Member(2).Alarms = []string{"NOSPACE"} }, false, pause},
		"etcd hangs":          {func(s scene) { s.Down(1) }, false, pause},
		"etcd is stopped":     {func(s scene) { s.Down(1); s.Loaded.Up, s.Disk.Running = false, false }, false, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := hosttest.New(t, 3)
			o := Options{ProtectPatroni: true}
			c.change(scene{w, w.AddPatroni(t, "4.0.7"), &o})
			_, err := runLocal(t.Context(), w, o)
			said, restarted := fmt.Sprint(err, &w.Log), strings.Contains(w.Events(), "restart")
			refused := err != nil && exit.Code(err) == joiner.ExitNeedsHuman
			if refused != c.refused || restarted == c.refused || !strings.Contains(said, c.says) || (c.says == "" && strings.Contains(said, "Patroni")) {
				t.Errorf("%s: after %q: %s", name, w.Events(), said)
			}
		})
	}
}
