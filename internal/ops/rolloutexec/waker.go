package rolloutexec

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// wakeInterval is the pause between two reads of a Waker. It polls, because an open watch delays etcd's stop by 7 s.
	wakeInterval = time.Second
	// maxWakeInterval limits the backoff of a Waker. It is the period of the timer.
	maxWakeInterval = time.Minute
	// membersInterval is shorter than the five seconds that etcd requires between two joins.
	membersInterval = 3 * time.Second
	// maxAlarmChecks limits the requests for the alarms after a change of the settings. One is not enough, because the
	// change clears NOSPACE for a moment.
	maxAlarmChecks = 10
)

// ErrOutdated ends a Waker whose process must be started again.
var ErrOutdated = errors.New("the binary, the secret or the configuration has changed")

// Waker starts maintain when a rolling operation begins, a full cluster gets a new quota, or a member has joined, so that
// none of these waits for the timer. It decides nothing and writes nothing, and nothing depends on it. So it logs its
// failures only at debug level.
type Waker struct {
	// EtcdRuns reports whether etcd runs on this host's data. While it does not, any local user could listen on its port
	// and ask for the password, so the Waker sends no request.
	EtcdRuns    func() bool
	Connect     func(context.Context) (*OwnMember, error)
	RunMaintain func(context.Context) error
	IsOutdated  func() bool
	Log         logrus.FieldLogger

	member        *OwnMember // nil while there is no connection
	wakeups       rollout.Wakeups
	alarmChecks   map[string]int // by generation of the settings
	membersReadAt time.Time
}

// OwnMember is the connection of a Waker to this host's etcd.
type OwnMember struct {
	Cluster joiner.ID
	Keys    signed.Keys
	// Get returns the value of a key without involving the other members.
	Get        func(ctx context.Context, key string) ([]byte, error)
	HasNoSpace func(context.Context) (bool, error)
	// UnrecordedPeers returns the peer URLs of the voters that this host would not find after the loss of its data.
	UnrecordedPeers func(context.Context) []string
	Close           func()
}

// ConnectOwnMember connects to the member whose data is on this host. Closing the result closes h.
func ConnectOwnMember(ctx context.Context, h *host.Host) (*OwnMember, error) {
	d, err := h.ReadDisk()
	if err != nil {
		return nil, err
	}

	own, err := h.Client().ConnectOwn(ctx, host.OwnAddresses(h.Settings(), d))
	if err != nil {
		return nil, err
	}

	unrecordedPeers := func(ctx context.Context) []string {
		members, _ := own.Members(ctx) // a learner gets none, and records them after its promotion
		return host.UnrecordedPeers(h.Settings(), d.MemberID, members)
	}

	return &OwnMember{
		Cluster:         d.ClusterID,
		Keys:            h.Settings().SigningKeys(),
		Get:             own.GetSerializable,
		HasNoSpace:      own.HasNoSpace,
		UnrecordedPeers: unrecordedPeers,
		Close:           h.Close,
	}, nil
}

// Run returns nil when ctx is done, or ErrOutdated.
func (w *Waker) Run(ctx context.Context) error {
	w.wakeups = rollout.Wakeups{}
	w.alarmChecks = map[string]int{}
	defer w.disconnect()

	succeededAt := time.Now()
	retryAt := time.Now()
	for ; ctx.Err() == nil; sleep.For(ctx, wakeInterval) {
		if w.IsOutdated() {
			return ErrOutdated
		}
		if time.Now().Before(retryAt) {
			continue
		}

		if err := w.poll(ctx); err != nil {
			w.Log.Debug(err)
			w.disconnect()
			retryAt = time.Now().Add(backoff(time.Since(succeededAt)))
		} else {
			succeededAt = time.Now()
		}
	}

	return nil
}

// backoff returns the pause after a failure. It is negligible after a restart of etcd, but grows for a lasting cause such
// as a wrong password, because each login is expensive for etcd.
func backoff(failingFor time.Duration) time.Duration { return min(failingFor/10, maxWakeInterval) }

// poll looks for a request. If it starts maintain, it waits for that run.
func (w *Waker) poll(ctx context.Context) (err error) {
	if !w.EtcdRuns() {
		w.disconnect()
		return nil
	}

	if w.member == nil {
		if w.member, err = w.Connect(ctx); err != nil {
			return err
		}
	}

	request, due, err := w.dueOrder(ctx)
	if err == nil && !due {
		request, due, err = w.dueQuota(ctx)
	}
	if err == nil && !due {
		request, due = w.duePeers(ctx)
	}

	if err != nil || !due {
		return err
	}

	w.wakeups[request]++
	w.disconnect() // the operation may restart etcd, with other certificates
	if err := w.RunMaintain(ctx); err != nil {
		w.Log.Debug(err)
	}

	return nil
}

func (w *Waker) dueOrder(ctx context.Context) (session string, due bool, err error) {
	stored, err := w.member.Get(ctx, rollout.CurrentKey)
	session, due = w.wakeups.Due(w.member.Keys, w.member.Cluster, stored)
	return session, due, err
}

// dueQuota reports whether maintain must run because the cluster has the alarm NOSPACE, and its settings have a quota.
// Such a cluster can store no Order, so the generation of the settings takes the place of the session's ID in wakeups,
// which limits how often one cause starts maintain.
func (w *Waker) dueQuota(ctx context.Context) (generation string, due bool, err error) {
	stored, err := w.member.Get(ctx, clusterconf.RecordKey)
	record := clusterconf.VerifyRecord(w.member.Keys, stored)
	generation = fmt.Sprint(record.Cluster, "/", record.Generation)
	hasQuota := record.Cluster == w.member.Cluster && record.Values.QuotaBytes() > 0
	isNew := w.wakeups[generation] < rollout.MaxWakeups && w.alarmChecks[generation] < maxAlarmChecks
	if !hasQuota || !isNew {
		return "", false, err
	}

	w.alarmChecks[generation]++
	isFull, err := w.member.HasNoSpace(ctx)
	return generation, isFull, err
}

// duePeers reports whether maintain must run to record the peer URLs of new voters on this host's disk. Otherwise all
// members that this host knows could be replaced between two runs of the timer. The list of the URLs takes the place of
// the session's ID in wakeups.
func (w *Waker) duePeers(ctx context.Context) (peers string, due bool) {
	if time.Since(w.membersReadAt) < membersInterval {
		return "", false
	}

	w.membersReadAt = time.Now()
	peers = strings.Join(w.member.UnrecordedPeers(ctx), ",")
	return peers, peers != "" && w.wakeups[peers] < rollout.MaxWakeups
}

func (w *Waker) disconnect() {
	if w.member != nil {
		w.member.Close()
		w.member = nil
	}
}

const maintainUnit = "elastic-etcd-maintain.service"

// RunMaintain starts the service of maintain, and waits until it has finished. The service keeps running if ctx is done first.
func RunMaintain(ctx context.Context) error {
	// Without a limit, a restart of D-Bus that loses the result of the job would block the caller forever.
	ctx, cancel := context.WithTimeout(ctx, maxWakeInterval)
	defer cancel()

	systemd, err := generator.Connect(ctx)
	if err != nil {
		return err
	}
	defer systemd.Close()

	state, err := systemd.State(ctx, maintainUnit)
	if err != nil {
		return err
	}

	if state.Active == "deactivating" { // a start would cancel the job of whoever stops it
		return errors.New(maintainUnit + " is being stopped")
	}

	return systemd.Start(ctx, maintainUnit)
}
