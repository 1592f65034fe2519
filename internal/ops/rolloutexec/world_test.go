package rolloutexec

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	period      = time.Minute // of the timer
	restartTime = 3 * time.Second
)

var (
	oneKey  = signed.Keys{"aaaaaaaa": []byte("a")}
	twoKeys = signed.Keys{"aaaaaaaa": []byte("a"), "bbbbbbbb": []byte("b")}
)

// world is a cluster whose hosts run the real follower, on the clock of synctest.
type world struct {
	*testing.T
	ctx     context.Context
	running sync.WaitGroup

	mu       sync.Mutex // protects the fields below, and those of the hosts
	cluster  joiner.ID
	leader   string
	alarms   []string
	hosts    []*fakeHost
	keys     map[string]etcdapi.Key
	leases   map[int64]time.Time
	revision int64
	stopped  []string       // the hosts whose etcd was stopped by a rolling operation
	lock     *joiner.Lock   // the restart lock, as the command hold takes it
	timeout  time.Duration  // --timeout of the commands
	log      *logrus.Logger // of the commands

	// onStep is called as a host reaches each of the steps. It is set before the command starts.
	onStep func(host, step string)
}

// The steps of a host.
const (
	stepCheck   = "checks its next start"
	stepTurn    = "begins its step"
	stepWait    = "waits for the restart lock"
	stepConfirm = "is ready to stop etcd"
	stepDown    = "has stopped etcd"
	stepBack    = "is back"
)

type fakeHost struct {
	w                      *world
	id                     joiner.ID
	name                   string
	disk                   statedir.LastRollout
	keys                   signed.Keys
	down, learner, changed bool
	unable, fails          error
	slow                   time.Duration // added to its restart
	blocked                bool          // its step waits, as if for a lock that the coordinator has not seen
	during                 func()        // runs once, while its etcd is down
	off                    bool          // it has no power
	stopTimer              func()
	runMaintain            func(context.Context) error // for its commands; may be nil
	errs                   []string                    // of its runs of maintain
}

// inWorld runs a test on a cluster whose first host is the leader, and whose timers are running.
func inWorld(t *testing.T, names string, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		w := &world{T: t, ctx: ctx, cluster: 0xc1, leader: names[:1], keys: map[string]etcdapi.Key{}, leases: map[int64]time.Time{},
			timeout: 5 * time.Minute, log: quiet(), onStep: func(string, string) {}}
		defer w.running.Wait()
		defer cancel()
		for name := range strings.SplitSeq(names, "") {
			w.add(name)
		}
		test(w)
	})
}

func (w *world) change(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

func (w *world) add(name string) *fakeHost {
	h := &fakeHost{w: w, id: joiner.ID(name[0]), name: name, disk: statedir.LastRolloutIn(w.TempDir()), keys: oneKey}
	w.change(func() {
		w.hosts = append(w.hosts, h)
		w.put(etcdapi.Key{Name: hostinfo.Key(h.id), Value: hostinfo.Info{RolloutProtocol: hostinfo.Protocol}.Value()})
	})
	h.startTimer()
	return h
}

func (w *world) host(name string) (h *fakeHost) {
	w.change(func() { h = w.hosts[slices.IndexFunc(w.hosts, func(h *fakeHost) bool { return h.name == name })] })
	return h
}

func quiet() *logrus.Logger {
	log := logrus.New()
	log.SetOutput(io.Discard)
	return log
}

func (h *fakeHost) startTimer() {
	ctx, stop := context.WithCancel(h.w.ctx)
	h.stopTimer = stop
	h.w.running.Go(func() {
		for sleep.For(ctx, period-time.Duration(h.id%8)*time.Second) {
			if err := h.maintain(ctx); err != nil {
				h.w.change(func() { h.errs = append(h.errs, err.Error()) })
			}
		}
	})
}

func (h *fakeHost) bothKeys() (k Keys) {
	h.w.change(func() { k = Keys{h.keys, h.keys} })
	return k
}

func (h *fakeHost) maintain(ctx context.Context) error {
	open := func(context.Context) (HostState, error) {
		reporter := logging.NewReporter(quiet())
		return HostState{Keys: h.bothKeys(), Handlers: map[rollout.Verb]Handler{rollout.Restart: fakePart{h, reporter}}, Reporter: reporter, Close: func() {}}, nil
	}
	f := participation{Open: open, RecordAction: func(string, ...any) {}, store: fakeStore{h}, keys: h.bothKeys(), log: quiet(), disk: h.disk,
		rule: rollout.Host{Cluster: h.status().Cluster.ID, Member: h.id}}
	return f.participate(ctx)
}

// fakePart restarts the etcd of a fakeHost.
type fakePart struct {
	*fakeHost
	reporter *logging.Reporter
}

func (h fakePart) Check(_ context.Context, t rollout.Task) (due bool, err error) {
	h.w.onStep(h.name, stepCheck)
	h.w.change(func() { due, err = h.changed || !t.IfChanged, h.unable })
	return due, err
}

// Do takes no restart lock, so the protocol alone must keep a second member from stopping.
func (h fakePart) Do(ctx context.Context, _ rollout.Task, confirmation restart.Confirmation) (err error) {
	h.w.onStep(h.name, stepTurn)
	if err := h.awaitLock(ctx); err != nil {
		return err
	}

	h.w.onStep(h.name, stepConfirm)
	if err := confirmation.Await(ctx); err != nil {
		return err
	}

	var during func()
	var slow time.Duration
	h.w.change(func() {
		if slices.ContainsFunc(h.w.hosts, func(other *fakeHost) bool { return other.down }) {
			h.w.Errorf("%s stops while a member is down", h.name)
		}
		h.down, h.changed, h.w.stopped = true, false, append(h.w.stopped, h.name)
		during, h.during, slow, err = h.during, nil, h.slow, h.fails
	})

	if during != nil {
		during()
	}

	h.w.onStep(h.name, stepDown)
	if !sleep.For(ctx, restartTime+slow) {
		return ctx.Err()
	}

	h.w.change(func() { h.down = err != nil })
	h.w.onStep(h.name, stepBack)
	return err
}

func (h fakePart) awaitLock(ctx context.Context) error {
	for {
		var blocked bool
		h.w.change(func() { blocked = h.blocked })
		if !blocked {
			return nil
		}
		h.reporter.Step(joiner.Plan{Step: joiner.StepWait, Reason: joiner.JoinInFlight, Text: "another host defragments its member"})
		h.w.onStep(h.name, stepWait)
		if !sleep.For(ctx, time.Second) {
			return ctx.Err()
		}
	}
}

// cutPower stops everything that the host is doing. Its disk stays as it was at that moment.
func (h *fakeHost) cutPower() (powerOn func()) {
	record := h.disk.Read()
	h.w.change(func() { h.off, h.down = true, true })
	h.stopTimer()
	return func() {
		if err := h.disk.Save(record); err != nil {
			h.w.Error(err)
		}
		h.w.change(func() { h.off, h.down = false, false })
		h.startTimer()
	}
}

func (h *fakeHost) status() (s joiner.Status) {
	h.w.change(func() { s = h.w.status() })
	s.Self = h.id
	return s
}

func (w *world) status() joiner.Status {
	s := joiner.Status{Cluster: joiner.Cluster{ID: w.cluster, Leader: joiner.ID(w.leader[0]), Alarms: w.alarms, RestartLock: w.lock}}
	for _, h := range w.hosts {
		s.Cluster.Members = append(s.Cluster.Members, joiner.Member{ID: h.id, Name: h.name, Learner: h.learner, ClientURLs: []string{"https://" + h.name}, Health: joiner.Health{Following: !h.down}})
		if !h.learner {
			s.Voters++
		}
		if !h.learner && !h.down {
			s.Healthy++
		}
	}
	s.Quorum = s.Healthy > s.Voters/2
	return s
}

// command is restart --all on this host.
func (h *fakeHost) command(ctx context.Context, o Options, t rollout.Task) (Result, error) {
	s, err := h.begin(ctx, o)
	if err != nil {
		return Result{}, err
	}
	err = s.Run(ctx, t)
	return s.End(ctx, err), err
}

func (h *fakeHost) begin(ctx context.Context, o Options) (*Session, error) {
	o.Title, o.IgnorePatroni = "restart --all", true
	return begin(ctx, o, cluster{status: h.status(), store: fakeStore{h}, log: h.w.log, timeout: h.w.timeout, keys: h.bothKeys, disk: h.disk, runMaintain: h.runMaintain,
		observe: func(context.Context) (joiner.Status, error) { return h.status(), nil }})
}

var restartTask = rollout.Task{Verb: rollout.Restart}

// restartAll runs the command on a host. It must exit with this status, and its error must contain the parts.
func (w *world) restartAll(on string, code int, parts ...string) Result {
	w.Helper()
	result, err := w.host(on).command(w.ctx, Options{}, restartTask)
	w.wantError(err, code, parts...)
	return result
}

func (w *world) wantError(err error, code int, parts ...string) {
	w.Helper()
	if exit.Code(err) != code {
		w.Fatalf("exit code %d, want %d: %v", exit.Code(err), code, err)
	}
	for _, part := range parts {
		if !strings.Contains(err.Error(), part) {
			w.Errorf("%q is not in: %v", part, err)
		}
	}
}

// wantStopped lets the timers run for a while, and then compares the hosts that have stopped so far.
func (w *world) wantStopped(names string) {
	w.Helper()
	time.Sleep(3 * period)
	w.change(func() {
		if got := strings.Join(w.stopped, ""); got != names {
			w.Errorf("the hosts %q have stopped, want %q", got, names)
		}
	})
}

// fakeStore is the cluster as one host reaches it.
type fakeStore struct{ *fakeHost }

func (s fakeStore) do(ctx context.Context, request func(w *world) error) error {
	w := s.w
	w.mu.Lock()
	defer w.mu.Unlock()
	if s.off || !w.status().Quorum || ctx.Err() != nil {
		return errors.New("no answer")
	}
	maps.DeleteFunc(w.leases, func(_ int64, end time.Time) bool { return time.Now().After(end) })
	maps.DeleteFunc(w.keys, func(_ string, k etcdapi.Key) bool { return !w.lives(k.Lease) })
	return request(w)
}

func (w *world) lives(lease int64) bool { return lease == 0 || !w.leases[lease].IsZero() }

func (w *world) put(k etcdapi.Key) {
	w.revision++
	k.Revision = w.revision
	w.keys[k.Name] = k
}

func (s fakeStore) Get(ctx context.Context, name string) (k etcdapi.Key, err error) {
	err = s.do(ctx, func(w *world) error { k = w.keys[name]; return nil })
	return k, err
}

func (s fakeStore) List(ctx context.Context, prefix string) (keys []etcdapi.Key, err error) {
	err = s.do(ctx, func(w *world) error {
		keys = slices.DeleteFunc(slices.Collect(maps.Values(w.keys)), func(k etcdapi.Key) bool { return !strings.HasPrefix(k.Name, prefix) })
		return nil
	})
	return keys, err
}

func (s fakeStore) Put(ctx context.Context, k etcdapi.Key) error {
	return s.do(ctx, func(w *world) error {
		if !w.lives(k.Lease) {
			return etcdapi.ErrLeaseGone
		}
		w.put(k)
		return nil
	})
}

func (s fakeStore) PutIf(ctx context.Context, k etcdapi.Key) (revision int64, err error) {
	err = s.do(ctx, func(w *world) error {
		if w.keys[k.Name].Revision == k.Revision {
			w.put(k)
			revision = w.revision
		}
		return nil
	})
	return revision, err
}

func (s fakeStore) Delete(ctx context.Context, name string) error {
	return s.do(ctx, func(w *world) error { delete(w.keys, name); return nil })
}

func (s fakeStore) Grant(ctx context.Context, ttl time.Duration) (lease int64, err error) {
	err = s.do(ctx, func(w *world) error {
		w.revision++
		lease, w.leases[w.revision] = w.revision, time.Now().Add(ttl)
		return nil
	})
	return lease, err
}

func (s fakeStore) KeepAlive(ctx context.Context, lease int64) error {
	return s.do(ctx, func(w *world) error {
		if !w.lives(lease) {
			return etcdapi.ErrLeaseGone
		}
		w.leases[lease] = time.Now().Add(rollout.OrderTTL)
		return nil
	})
}

func (s fakeStore) Revoke(ctx context.Context, lease int64) error {
	return s.do(ctx, func(w *world) error { delete(w.leases, lease); return nil })
}
