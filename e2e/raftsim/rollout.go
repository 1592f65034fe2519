package raftsim

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/joiner"
)

// This file is restart --all as package rolloutexec carries it out. The rules are those of package rollout.

// orderKeys are what all hosts sign orders and the size with.
var orderKeys = rollout.Keys{"5e1c07aa": []byte("the secret")}

const (
	orderPoll    = 500 * time.Millisecond // conduct: 200 ms
	orderTimeout = time.Minute            // --timeout
)

// stored are the keys of an order. All values are read-only, because snapshots share them.
type stored struct {
	current    []byte
	revision   int64
	expires    time.Time // the lease of the order and of the reports
	reports    map[string][]byte
	unfinished []byte
}

func (k *keys) putOrder(sealed []byte, expires time.Time) {
	k.revision++
	k.order.current, k.order.revision, k.order.expires = sealed, k.revision, expires
}

// era tells a cluster from what a recovery or a restore has made of it.
type era struct {
	cluster    joiner.ID
	recoveries int
}

// anyWithQuorum returns a server that answers a linearizable read, or nil. Like a connection that is
// dialled again, it does not ask which cluster that is.
func (h *host) anyWithQuorum() *server {
	for _, s := range append([]*server{h.c.leader()}, h.c.servers...) {
		if h.hasQuorum(s) {
			return s
		}
	}
	return nil
}

// readOrder returns the keys of the order, unless no quorum answers.
func (h *host) readOrder() (found stored, in era, answered bool) {
	s := h.anyWithQuorum()
	if s == nil {
		return found, in, false
	}
	if found = s.disk.keys.order; h.c.now.After(found.expires) {
		found.current, found.reports = nil, nil
	}
	return found, era{s.cluster, s.disk.keys.recoveries}, true
}

func (h *host) write(change func(*keys) error) error {
	s := h.anyWithQuorum()
	if s == nil {
		return errUnreachable
	}
	return h.apply(s, probeTimeout, change)
}

func (h *host) status() joiner.Status {
	o, err := h.Observe(h.stop)
	must(err)
	s, _ := joiner.StatusOf(h.policy, o)
	return s
}

// nonce stands for a random text.
func (c *Cluster) nonce() string { return strconv.FormatUint(c.nextID(), 36) }

// commanding is the command (rolloutexec.Session). The end of its host's context is kill -9.
type commanding struct {
	*host
	judge       *orderJudge
	rule        rollout.Coordinator
	lease       time.Duration // longer than rollout.OrderTTL if elections prolong it
	revision    int64         // of its last write
	beat        int
	writing     bool
	interrupted bool // by Ctrl-C
	over        bool // it has ended, or another command has the key
}

// run gives the order, and returns how that has ended.
func (c *commanding) run(outage bool) string {
	c.begin()
	s := c.status()
	if !s.Quorum || s.Self == 0 {
		return "no quorum, or no member"
	}
	if stop := rollout.CheckCluster(s, outage); stop != nil {
		return stop.Text
	}
	found, free := c.awaitKey()
	if !free {
		return "another order is under way"
	}
	o := rollout.Order{Cluster: s.Cluster.ID, Session: c.c.nonce(), Serial: c.c.nonce(), Task: rollout.Task{Verb: rollout.Restart, Outage: outage}}
	unfinished := rollout.VerifyUnfinished(orderKeys, found.unfinished)
	if !unfinished.ContinuedBy(o.Task, s.Cluster, c.c.now) {
		unfinished = rollout.Unfinished{Cluster: o.Cluster, Series: o.Serial, Task: o.Task, Since: c.c.now}
		for _, m := range s.Cluster.Members {
			unfinished.Members = append(unfinished.Members, m.ID)
		}
	}
	o.Series = unfinished.Series
	c.rule, c.revision = rollout.Coordinator{Order: o, Timeout: orderTimeout}, found.revision
	defer c.release()
	c.c.Go(func() {
		for ; c.lives(); c.pause(rollout.HeartbeatInterval) {
			c.publish()
		}
	})
	return c.carry(unfinished)
}

func (c *commanding) lives() bool { return !c.over && !c.interrupted && c.stop.Err() == nil }

// awaitKey waits until the order of a command that has ended has lapsed.
func (c *commanding) awaitKey() (found stored, free bool) {
	first, _, answered := c.readOrder()
	found = first
	for since := c.c.now; answered && c.lives(); found, _, answered = c.readOrder() {
		if found.current != nil && found.revision != first.revision {
			break
		}
		if found.current == nil || c.c.now.Sub(since) > rollout.OrderTTL {
			return found, true
		}
		c.pause(orderPoll)
	}
	return found, false
}

// publish writes the order with a new beat, unless another command has taken the key.
func (c *commanding) publish() {
	if c.writing && !c.until(time.Minute, func() bool { return !c.writing }) {
		return
	}
	c.writing = true
	defer func() { c.writing = false }()
	found, _, answered := c.readOrder()
	if !answered || !c.lives() {
		return
	}
	if o, _ := rollout.VerifyOrder(orderKeys, found.current); found.current != nil && found.revision != c.revision && o.Session != c.rule.Order.Session {
		c.over = true
		return
	}
	c.beat++
	o := c.rule.Order
	o.Heartbeat = c.beat
	sealed, expires := o.Sign(orderKeys), c.c.now.Add(c.lease)
	c.judge.written, c.judge.alive[o.Serial] = append(c.judge.written, sealed), c.c.now
	_ = c.write(func(k *keys) error {
		if k.order.revision == found.revision {
			k.putOrder(sealed, expires)
		}
		return nil
	})
}

func (c *commanding) carry(unfinished rollout.Unfinished) string {
	var status joiner.Status
	for looked := c.c.now; c.lives(); c.pause(orderPoll) {
		found, in, answered := c.readOrder()
		reports := rollout.VerifyReports(orderKeys, c.rule.Order, found.reports)
		if acts := reports[c.rule.Order.Permit.Member].State == rollout.Acting; answered && !acts {
			status = c.status()
		}
		seen := rollout.Poll{Elapsed: c.c.now.Sub(looked), Reports: reports}
		if answered && status.Quorum {
			seen.Status = status
			c.judge.began(c.rule.Order, in)
		}
		c.rule, looked = c.rule.Update(seen), c.c.now
		switch step := c.rule.Next(); {
		case step.Stop != nil:
			return step.Stop.Text
		case step.Done:
			_ = c.write(func(k *keys) error { k.order.unfinished = nil; return nil })
			return "done"
		case step.Permit.Member != 0:
			sealed := unfinished.Sign(orderKeys)
			if c.rule.Order.Permit.Member == 0 && c.write(func(k *keys) error { k.order.unfinished = sealed; return nil }) != nil {
				return "the cluster takes no write"
			}
			c.rule = c.rule.Grant(step.Permit)
			c.publish()
		}
	}
	return "interrupted"
}

// release revokes the lease, unless the command was killed.
func (c *commanding) release() {
	c.over = true
	if c.stop.Err() != nil {
		return
	}
	session := c.rule.Order.Session
	_ = c.write(func(k *keys) error {
		if o, _ := rollout.VerifyOrder(orderKeys, k.order.current); o.Session == session {
			k.putOrder(nil, time.Time{})
			k.order.reports = nil
		}
		return nil
	})
}

// following is one run of maintain (rolloutexec.Participant).
type following struct {
	*host
	judge   *orderJudge
	records map[string]rollout.Record // the disks of all hosts
	restart func(*server)             // asks systemd
	rule    rollout.Host
	current stored
	in      era // where that was read
	read    time.Time
}

func (f *following) run() {
	found, in, answered := f.readOrder()
	if !answered || found.current == nil {
		return
	}
	f.begin()
	o, err := f.Observe(f.stop)
	must(err)
	if !o.IsMember() {
		return
	}
	f.rule = rollout.Host{Cluster: o.Disk.ClusterID, Member: o.Disk.MemberID, Record: f.records[f.policy.PeerURLs[0]]}
	f.current, f.in, f.read = found, in, f.c.now
	for began := f.c.now; ; f.rule.RunningFor = f.c.now.Sub(began) {
		switch move := f.rule.Next(orderKeys, f.current.current); move.Action {
		case rollout.Leave, rollout.Reject:
			return
		case rollout.SendReport:
			f.rule.Report = move.Report
		case rollout.Check, rollout.Act:
			f.obey(move)
			f.read = f.c.now
		}
		if !f.await() {
			return
		}
	}
}

// await reads the order again, and sends the report unless the cluster has it.
func (f *following) await() bool {
	for f.pause(orderPoll); f.c.now.Sub(f.read) < rollout.ReportTimeout && f.stop.Err() == nil; f.pause(orderPoll) {
		found, in, answered := f.readOrder()
		if !answered {
			continue
		}
		f.rule.SinceLastRead = f.c.now.Sub(f.read)
		f.rule.UnchangedFor += min(f.rule.SinceLastRead, rollout.HeartbeatInterval)
		if found.revision != f.current.revision {
			f.rule.UnchangedFor = 0
		}
		f.current, f.in, f.read = found, in, f.c.now
		f.send(f.rule.Report)
		return f.stop.Err() == nil
	}
	return false
}

func (f *following) send(r rollout.Report) {
	key, sealed := rollout.ReportKey(r.Member), r.Sign(orderKeys)
	if r.Serial == "" || f.current.current == nil || bytes.Equal(f.current.reports[key], sealed) {
		return
	}
	_ = f.write(func(k *keys) error {
		reports := map[string][]byte{}
		maps.Copy(reports, k.order.reports)
		reports[key], k.order.reports = sealed, reports
		return nil
	})
}

func (f *following) obey(move rollout.Decision) {
	url := f.policy.PeerURLs[0]
	var unable error
	if f.c.troubles[url].fatal {
		unable = errChanged
	}
	due := !move.Task.IfChanged // no host changes
	if move.Action != rollout.Act || !due || unable != nil {
		f.rule.Report = f.rule.ReportOfCheck(move.Order, f.c.nonce(), due, unable)
		return
	}
	f.log(f.policy.Name + " has its turn")
	f.judge.watchTurn(move.Order, f.rule.Member, f.in)
	f.records[url] = f.rule.StartRecord(move.Order)
	err := f.whileBeating(move.Order, func() error { return f.restartEtcd(move.Order) })
	switch {
	case f.stop.Err() != nil: // the power is gone
	case errors.Is(err, errGivenUp):
		f.rule.Report, f.records[url] = f.rule.ReportOfCheck(move.Order, f.c.nonce(), true, nil), f.rule.Record
	default:
		f.rule.Record = f.records[url].WithResult(err)
		f.rule.Report, f.records[url] = f.rule.RecordedReport(), f.rule.Record
	}
}

func (f *following) whileBeating(o rollout.Order, work func() error) error {
	acting, works := rollout.Report{Member: f.rule.Member, Serial: o.Serial, State: rollout.Acting}, true
	defer func() { works = false }()
	f.c.Go(func() {
		for ; works && f.stop.Err() == nil; f.pause(rollout.HeartbeatInterval) {
			acting.Heartbeat++
			f.send(acting)
		}
	})
	return work()
}

var (
	errGivenUp = errors.New("the command has ended")
	errStarted = errors.New("etcd was down, and has started meanwhile")
)

// confirmStop waits for a heartbeat of the command. Like one of an older release, the command here
// writes none out of turn.
func (f *following) confirmStop(o rollout.Order) bool {
	var first []byte
	for end := f.c.now.Add(rollout.ConfirmTimeout); f.c.now.Before(end) && f.stop.Err() == nil; f.pause(orderPoll) {
		found, _, answered := f.readOrder()
		switch {
		case !answered:
		case first == nil:
			first = found.current
		case rollout.PermitCheck{Order: o}.Confirmed(orderKeys, first, found.current):
			return true
		}
	}
	return false
}

// restartEtcd is restart.Run.
func (f *following) restartEtcd(o rollout.Order) error {
	t := o.Task
	f.policy.Restart = &joiner.Restart{Outage: t.Outage}
	plan, s := f.command(orderTimeout, joiner.RunRestart), f.c.at(f.policy.PeerURLs[0])
	if plan.Step != joiner.StepDone || s == nil || f.stop.Err() != nil {
		return errUnreachable
	}
	ready, wasDown := f.c.now, !f.runsEtcd()
	confirmed := f.confirmStop(o)
	if confirmed && wasDown && f.runsEtcd() {
		return errStarted
	}
	if !confirmed {
		if seen, err := f.Observe(f.stop); err == nil && f.stop.Err() == nil {
			joiner.EndHold(f.stop, f.policy, seen, f.host)
		}
		return errGivenUp
	}
	f.judge.watchConfirmed(o, f.rule.Member, ready)
	f.judge.watchStop(s, f.began, t.Outage)
	f.log(f.policy.Name + " stops for the order")
	f.restart(s)
	for end := f.c.now.Add(orderTimeout); f.c.now.Before(end) && f.stop.Err() == nil; f.pause(orderPoll) {
		if !f.runsEtcd() {
			continue
		}
		o, err := f.Observe(f.stop)
		must(err)
		if back, _ := joiner.IsBack(f.policy, o); back {
			joiner.EndHold(f.stop, f.policy, o, f.host)
			return nil
		}
	}
	return errTimeout
}

// orderJudge watches the orders of a history.
type orderJudge struct {
	c       *Cluster
	written [][]byte              // every value that an order has had
	eras    map[string]era        // by the serial of an order
	alive   map[string]time.Time  // when its command last wrote it
	obeyed  map[obedience]bool    // the turns that have stopped an etcd
	stopped map[*server]time.Time // by an order, with the start of the etcd that it has stopped
}

type obedience struct {
	serial string
	member joiner.ID
}

func newOrderJudge(c *Cluster) *orderJudge {
	return &orderJudge{c: c, eras: map[string]era{}, alive: map[string]time.Time{}, obeyed: map[obedience]bool{}, stopped: map[*server]time.Time{}}
}

// began notes the cluster in which a command first sees the members.
func (j *orderJudge) began(o rollout.Order, in era) {
	if _, known := j.eras[o.Serial]; !known {
		j.eras[o.Serial] = in
	}
}

// watchTurn wants that a host obeys an order only in the cluster in which it was given.
func (j *orderJudge) watchTurn(o rollout.Order, member joiner.ID, in era) {
	if j.eras[o.Serial] != in {
		j.c.fault("member %s obeys an order from before a recovery or a restore", member)
	}
}

// watchConfirmed wants that a host stops its etcd once for an order, and only if the command was alive
// when the host was ready to. A write of the command may arrive a moment later.
func (j *orderJudge) watchConfirmed(o rollout.Order, member joiner.ID, ready time.Time) {
	if j.obeyed[obedience{o.Serial, member}] {
		j.c.fault("member %s obeys an order twice", member)
	}
	if ready.Sub(j.alive[o.Serial]) > probeTimeout {
		j.c.fault("member %s stops after the command has ended", member)
	}
	j.obeyed[obedience{o.Serial, member}] = true
}

// watchStop wants that no other member is down because of an order, and that the quorum holds unless the
// operator has accepted the outage of a cluster of one or two.
func (j *orderJudge) watchStop(s *server, began time.Time, outage bool) {
	if !s.runs() {
		return
	}
	stillDown := func(o *server) bool {
		since, stopped := j.stopped[o]
		return stopped && o.since.Equal(since) && o.cluster == s.cluster && s.listedAs(o.id) != nil
	}
	if i := slices.IndexFunc(j.c.servers, stillDown); i >= 0 {
		j.c.fault("an order stops member %x, and member %x is still down", s.id, j.c.servers[i].id)
	}
	if outage && len(voters(s)) < 3 {
		j.c.harmed = j.c.now
	} else {
		j.c.watchStop(s, began)
	}
	j.stopped[s] = s.since
}

// resized returns the size that resize has set.
func (s *server) resized() joiner.Resized {
	if s.disk.keys.size == nil {
		return joiner.Resized{}
	}
	return rollout.VerifySize(orderKeys, s.cluster, s.disk.keys.size)
}
