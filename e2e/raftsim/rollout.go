package raftsim

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

// This file simulates "restart --all". It copies the loops of package rolloutexec, and uses the real rules of package
// rollout. The coordinating host writes a request (rollout.Order) to a key, and each host answers with a report.

// signingKeys are the keys with which all hosts sign the requests of rolling operations and the stored size.
var signingKeys = signed.Keys{"5e1c07aa": []byte("the secret")}

const (
	rolloutPollInterval = 500 * time.Millisecond // rolloutexec uses 200 ms
	rolloutTimeout      = time.Minute            // --timeout
)

// rolloutKeys are the keys in etcd that belong to a rolling operation. All values are read-only, because snapshots
// share them.
type rolloutKeys struct {
	current    []byte // the signed request (rollout.Order)
	revision   int64
	expires    time.Time // when the lease of the request and the reports expires
	reports    map[string][]byte
	unfinished []byte
}

func (k *keys) putRequest(signed []byte, expires time.Time) {
	k.revision++
	k.rollout.current = signed
	k.rollout.revision = k.revision
	k.rollout.expires = expires
}

// era identifies a cluster between two recoveries or restores. A recovery keeps the cluster ID, so the ID alone is
// not enough.
type era struct {
	cluster    joiner.ID
	recoveries int
}

// anyWithQuorum returns a server that answers a linearizable read, or nil. Like a client that reconnects, it does not
// check which cluster the server belongs to.
func (h *host) anyWithQuorum() *server {
	for _, s := range append([]*server{h.c.leader()}, h.c.servers...) {
		if h.hasQuorum(s) {
			return s
		}
	}
	return nil
}

// readRolloutKeys returns the keys of the rolling operation, and the era of the cluster that has answered. If no
// quorum answers, answered is false.
func (h *host) readRolloutKeys() (found rolloutKeys, in era, answered bool) {
	s := h.anyWithQuorum()
	if s == nil {
		return found, in, false
	}
	found = s.disk.keys.rollout
	if h.c.now.After(found.expires) {
		found.current, found.reports = nil, nil
	}
	return found, era{s.cluster, s.disk.keys.recoveries}, true
}

func (h *host) write(change func(*keys) error) error {
	s := h.anyWithQuorum()
	if s == nil {
		return errUnreachable
	}
	return h.writeKeys(s, probeTimeout, change)
}

func (h *host) status() joiner.Status {
	o, err := h.Observe(h.ctx)
	must(err)
	s, _ := joiner.StatusOf(h.policy, o)
	return s
}

// nonce returns a unique string where the real command uses a random one.
func (c *Cluster) nonce() string { return strconv.FormatUint(c.nextID(), 36) }

// coordinator is the command "restart --all" on the coordinating host (rolloutexec.Session). Canceling the context of
// its host simulates kill -9.
type coordinator struct {
	*host
	judge       *rolloutJudge
	rule        rollout.Coordinator
	lease       time.Duration // longer than rollout.OrderTTL if elections prolong it
	revision    int64         // the revision of the request key when this command took it over
	heartbeat   int
	writing     bool
	interrupted bool // by Ctrl-C
	finished    bool // the command has finished, or another command has taken the request key
}

// run runs the rolling restart, and returns a description of how it ended.
func (c *coordinator) run(outage bool) string {
	c.beginRun()
	s := c.status()
	if !s.Quorum || s.Self == 0 {
		return "no quorum, or no member"
	}

	if stop := rollout.CheckCluster(s, outage); stop != nil {
		return stop.Text
	}

	found, free := c.awaitFreeKey()
	if !free {
		return "another rolling operation is in progress"
	}

	o := rollout.Order{Cluster: s.Cluster.ID, Session: c.c.nonce(), Serial: c.c.nonce(), Task: rollout.Task{Verb: rollout.Restart, Outage: outage}}
	unfinished := rollout.VerifyUnfinished(signingKeys, found.unfinished)
	if !unfinished.IsResumedBy(o.Task, s.Cluster, c.c.now) {
		unfinished = rollout.Unfinished{Cluster: o.Cluster, Series: o.Serial, Task: o.Task, Since: c.c.now}
		for _, m := range s.Cluster.Members {
			unfinished.Members = append(unfinished.Members, m.ID)
		}
	}

	o.Series = unfinished.Series
	c.rule = rollout.Coordinator{Order: o, Timeout: rolloutTimeout}
	c.revision = found.revision
	defer c.release()
	c.c.Go(func() {
		for ; c.isRunning(); c.pause(rollout.HeartbeatInterval) {
			c.publish()
		}
	})

	return c.coordinate(unfinished)
}

func (c *coordinator) isRunning() bool { return !c.finished && !c.interrupted && c.ctx.Err() == nil }

// awaitFreeKey waits until the request of an earlier command has expired. It returns false if that command is still
// renewing its request, if no quorum answers, or if this command is stopped.
func (c *coordinator) awaitFreeKey() (found rolloutKeys, free bool) {
	first, _, answered := c.readRolloutKeys()
	found = first
	for since := c.c.now; answered && c.isRunning(); found, _, answered = c.readRolloutKeys() {
		if found.current != nil && found.revision != first.revision {
			break
		}
		if found.current == nil || c.c.now.Sub(since) > rollout.OrderTTL {
			return found, true
		}
		c.pause(rolloutPollInterval)
	}
	return found, false
}

// publish writes the request with a new heartbeat, unless another command has taken the key.
func (c *coordinator) publish() {
	if c.writing && !c.waitUntil(time.Minute, func() bool { return !c.writing }) {
		return
	}

	c.writing = true
	defer func() { c.writing = false }()
	found, _, answered := c.readRolloutKeys()
	if !answered || !c.isRunning() {
		return
	}

	if o, _ := rollout.VerifyOrder(signingKeys, found.current); found.current != nil && found.revision != c.revision && o.Session != c.rule.Order.Session {
		c.finished = true
		return
	}

	c.heartbeat++
	o := c.rule.Order
	o.Heartbeat = c.heartbeat
	signed := o.Sign(signingKeys)
	expires := c.c.now.Add(c.lease)
	c.judge.written = append(c.judge.written, signed)
	c.judge.lastWritten[o.Serial] = c.c.now
	_ = c.write(func(k *keys) error {
		if k.rollout.revision == found.revision {
			k.putRequest(signed, expires)
		}
		return nil
	})
}

// coordinate polls the reports and grants the permits until the operation ends. It returns a description of how it
// ended.
func (c *coordinator) coordinate(unfinished rollout.Unfinished) string {
	var status joiner.Status
	for looked := c.c.now; c.isRunning(); c.pause(rolloutPollInterval) {
		found, in, answered := c.readRolloutKeys()
		reports := rollout.VerifyReports(signingKeys, c.rule.Order, found.reports)
		if acts := reports[c.rule.Order.Permit.Member].State == rollout.Acting; answered && !acts {
			status = c.status()
		}
		seen := rollout.Poll{Elapsed: c.c.now.Sub(looked), Reports: reports}
		if answered && status.Quorum {
			seen.Status = status
			c.judge.noteEra(c.rule.Order, in)
		}
		c.rule = c.rule.Update(seen)
		looked = c.c.now
		switch step := c.rule.Next(); {
		case step.Stop != nil:
			return step.Stop.Text
		case step.Done:
			_ = c.write(func(k *keys) error { k.rollout.unfinished = nil; return nil })
			return "done"
		case step.Permit.Member != 0:
			signed := unfinished.Sign(signingKeys)
			if c.rule.Order.Permit.Member == 0 && c.write(func(k *keys) error { k.rollout.unfinished = signed; return nil }) != nil {
				return "the cluster accepts no writes"
			}
			c.rule = c.rule.Grant(step.Permit)
			c.publish()
		}
	}

	return "interrupted"
}

// release revokes the lease, unless the command was killed.
func (c *coordinator) release() {
	c.finished = true
	if c.ctx.Err() != nil {
		return
	}
	session := c.rule.Order.Session
	_ = c.write(func(k *keys) error {
		if o, _ := rollout.VerifyOrder(signingKeys, k.rollout.current); o.Session == session {
			k.putRequest(nil, time.Time{})
			k.rollout.reports = nil
		}
		return nil
	})
}

// participant is one run of maintain, which executes the requests of a rolling operation on its host
// (rolloutexec.Participant).
type participant struct {
	*host
	judge    *rolloutJudge
	records  map[string]rollout.Record // what each host has stored on its disk, by peer URL
	restart  func(*server)             // asks systemd to restart etcd
	rule     rollout.Host
	current  rolloutKeys
	era      era // the era in which current was read
	lastRead time.Time
}

func (f *participant) run() {
	found, in, answered := f.readRolloutKeys()
	if !answered || found.current == nil {
		return
	}

	f.beginRun()
	o, err := f.Observe(f.ctx)
	must(err)
	if !o.IsMember() {
		return
	}

	f.rule = rollout.Host{Cluster: o.Disk.ClusterID, Member: o.Disk.MemberID, Record: f.records[f.policy.PeerURLs[0]]}
	f.current = found
	f.era = in
	f.lastRead = f.c.now
	for began := f.c.now; ; f.rule.RunningFor = f.c.now.Sub(began) {
		switch move := f.rule.Next(signingKeys, f.current.current); move.Action {
		case rollout.Leave, rollout.Reject:
			return
		case rollout.SendReport:
			f.rule.Report = move.Report
		case rollout.Check, rollout.Act:
			f.execute(move)
			f.lastRead = f.c.now
		}
		if !f.pollAndReport() {
			return
		}
	}
}

// pollAndReport reads the request again, and sends this host's report unless the cluster already has it. It returns
// false if no quorum has answered for rollout.ReportTimeout, or the host has stopped.
func (f *participant) pollAndReport() bool {
	for f.pause(rolloutPollInterval); f.c.now.Sub(f.lastRead) < rollout.ReportTimeout && f.ctx.Err() == nil; f.pause(rolloutPollInterval) {
		found, in, answered := f.readRolloutKeys()
		if !answered {
			continue
		}
		f.rule.SinceLastRead = f.c.now.Sub(f.lastRead)
		f.rule.UnchangedFor += min(f.rule.SinceLastRead, rollout.HeartbeatInterval)
		if found.revision != f.current.revision {
			f.rule.UnchangedFor = 0
		}
		f.current = found
		f.era = in
		f.lastRead = f.c.now
		f.send(f.rule.Report)
		return f.ctx.Err() == nil
	}

	return false
}

func (f *participant) send(r rollout.Report) {
	key := rollout.ReportKey(r.Member)
	signed := r.Sign(signingKeys)
	if r.Serial == "" || f.current.current == nil || bytes.Equal(f.current.reports[key], signed) {
		return
	}
	_ = f.write(func(k *keys) error {
		reports := map[string][]byte{}
		maps.Copy(reports, k.rollout.reports)
		reports[key], k.rollout.reports = signed, reports
		return nil
	})
}

func (f *participant) execute(move rollout.Decision) {
	url := f.policy.PeerURLs[0]
	var unable error
	if f.c.troubles[url].fatal {
		unable = errChanged
	}

	due := !move.Task.IfChanged // the hosts' settings never change in the simulation
	if move.Action != rollout.Act || !due || unable != nil {
		f.rule.Report = f.rule.ReportOfCheck(move.Order, f.c.nonce(), due, unable)
		return
	}

	f.log(f.policy.Name + " has the permit to restart")
	f.judge.checkEra(move.Order, f.rule.Member, f.era)
	f.records[url] = f.rule.StartRecord(move.Order)
	err := f.withHeartbeats(move.Order, func() error { return f.restartEtcd(move.Order) })
	switch {
	case f.ctx.Err() != nil: // the host has lost power
	case errors.Is(err, errCommandExited):
		f.rule.Report = f.rule.ReportOfCheck(move.Order, f.c.nonce(), true, nil)
		f.records[url] = f.rule.Record
	default:
		f.rule.Record = f.records[url].WithResult(err)
		f.rule.Report = f.rule.RecordedReport()
		f.records[url] = f.rule.Record
	}
}

func (f *participant) withHeartbeats(o rollout.Order, work func() error) error {
	acting := rollout.Report{Member: f.rule.Member, Serial: o.Serial, State: rollout.Acting}
	works := true
	defer func() { works = false }()
	f.c.Go(func() {
		for ; works && f.ctx.Err() == nil; f.pause(rollout.HeartbeatInterval) {
			acting.Heartbeat++
			f.send(acting)
		}
	})
	return work()
}

var (
	errCommandExited = errors.New("the command has exited")
	errStarted       = errors.New("etcd was down, and has started meanwhile")
)

// confirmStop waits for a new heartbeat of the coordinating command, and reports whether one came. Like an older
// release, the simulated command sends only its regular heartbeats, and no extra one to confirm a stop.
func (f *participant) confirmStop(o rollout.Order) bool {
	var first []byte
	for end := f.c.now.Add(rollout.ConfirmTimeout); f.c.now.Before(end) && f.ctx.Err() == nil; f.pause(rolloutPollInterval) {
		found, _, answered := f.readRolloutKeys()
		switch {
		case !answered:
		case first == nil:
			first = found.current
		case rollout.PermitCheck{Order: o}.IsConfirmed(signingKeys, first, found.current):
			return true
		}
	}
	return false
}

// restartEtcd simulates restart.Run.
func (f *participant) restartEtcd(o rollout.Order) error {
	t := o.Task
	f.policy.Restart = &joiner.Restart{Outage: t.Outage}
	plan := f.command(rolloutTimeout, joiner.RunRestart)
	s := f.c.serverAt(f.policy.PeerURLs[0])
	if plan.Step != joiner.StepDone || s == nil || f.ctx.Err() != nil {
		return errUnreachable
	}

	ready, wasDown := f.c.now, !f.runsEtcd()
	confirmed := f.confirmStop(o)
	if confirmed && wasDown && f.runsEtcd() {
		return errStarted
	}

	if !confirmed {
		if seen, err := f.Observe(f.ctx); err == nil && f.ctx.Err() == nil {
			joiner.EndRestartLock(f.ctx, f.policy, seen, f.host)
		}
		return errCommandExited
	}

	f.judge.checkConfirmed(o, f.rule.Member, ready)
	f.judge.checkStop(s, f.observeStart, t.Outage)
	f.log(f.policy.Name + " stops for the rolling restart")
	f.restart(s)
	for end := f.c.now.Add(rolloutTimeout); f.c.now.Before(end) && f.ctx.Err() == nil; f.pause(rolloutPollInterval) {
		if !f.runsEtcd() {
			continue
		}
		o, err := f.Observe(f.ctx)
		must(err)
		if back, _ := joiner.IsBack(f.policy, o); back {
			joiner.EndRestartLock(f.ctx, f.policy, o, f.host)
			return nil
		}
	}

	return errTimeout
}

// rolloutJudge checks the safety rules of the rolling operations in a history.
type rolloutJudge struct {
	c           *Cluster
	written     [][]byte              // every value that the request key has had
	eras        map[string]era        // by the serial of a request, the era in which it was made
	lastWritten map[string]time.Time  // by serial, when the command last wrote the request
	executed    map[execution]bool    // the requests for which a member has stopped its etcd
	stopped     map[*server]time.Time // the servers that a request has stopped, with the start time of the stopped process
}

type execution struct {
	serial string
	member joiner.ID
}

func newRolloutJudge(c *Cluster) *rolloutJudge {
	return &rolloutJudge{c: c, eras: map[string]era{}, lastWritten: map[string]time.Time{}, executed: map[execution]bool{}, stopped: map[*server]time.Time{}}
}

// noteEra records the era in which the command of a request first sees the members.
func (j *rolloutJudge) noteEra(o rollout.Order, in era) {
	if _, known := j.eras[o.Serial]; !known {
		j.eras[o.Serial] = in
	}
}

// checkEra checks that a host executes a request only in the era in which the request was made.
func (j *rolloutJudge) checkEra(o rollout.Order, member joiner.ID, in era) {
	if j.eras[o.Serial] != in {
		j.c.violation("member %s executes a request from before a recovery or a restore", member)
	}
}

// checkConfirmed checks that a host stops its etcd only once for a request, and only if the command was still running
// when the host became ready to stop. It allows for a write of the command that arrives up to probeTimeout late.
func (j *rolloutJudge) checkConfirmed(o rollout.Order, member joiner.ID, ready time.Time) {
	if j.executed[execution{o.Serial, member}] {
		j.c.violation("member %s executes a request twice", member)
	}
	if ready.Sub(j.lastWritten[o.Serial]) > probeTimeout {
		j.c.violation("member %s stops after the command has exited", member)
	}
	j.executed[execution{o.Serial, member}] = true
}

// checkStop checks that no other member is still down because of a rolling restart. It also checks that the quorum
// survives the stop, unless the operator has accepted an outage of a cluster with one or two voters.
func (j *rolloutJudge) checkStop(s *server, began time.Time, outage bool) {
	if !s.isRunning() {
		return
	}

	stillDown := func(o *server) bool {
		since, stopped := j.stopped[o]
		return stopped && o.startedAt.Equal(since) && o.cluster == s.cluster && s.listedMember(o.id) != nil
	}

	if i := slices.IndexFunc(j.c.servers, stillDown); i >= 0 {
		j.c.violation("a rolling restart stops member %x while member %x is still down", s.id, j.c.servers[i].id)
	}

	if outage && len(voters(s)) < 3 {
		j.c.lastHarm = j.c.now
	} else {
		j.c.checkStop(s, began)
	}

	j.stopped[s] = s.startedAt
}

// storedSize returns the size that resize has set.
func (s *server) storedSize() joiner.Resized {
	if s.disk.keys.size == nil {
		return joiner.Resized{}
	}
	return rollout.VerifySize(signingKeys, s.cluster, s.disk.keys.size)
}
