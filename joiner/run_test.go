package joiner

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// script is a World that replays observations and records steps. The last observation
// repeats.
type script struct {
	world   []Observation
	err     error // the error that Observe returns
	fail    int   // how many times Do fails
	refusal bool  // whether those failures are final
	slow    time.Duration
	steps   []string
	reports int
	decided []Decision
}

func (s *script) Observe(ctx context.Context) (Observation, error) {
	select {
	case <-ctx.Done():
	case <-time.After(s.slow):
	}
	o := s.world[0]
	if len(s.world) > 1 {
		s.world = s.world[1:]
	}
	return o, s.err
}

func (s *script) Do(_ context.Context, plan Plan) error {
	s.steps = append(s.steps, string(plan.Step))
	if s.refusal {
		return &Refusal{Err: errors.New("read-only file system"), Hint: "remount it"}
	}
	if s.fail > 0 {
		s.fail--
		return errors.New("unhealthy cluster")
	}
	return nil
}

func (s *script) Report(Plan) { s.reports++ }

func (s *script) Wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

func (s *script) Decided(d Decision) { s.decided = append(s.decided, d) }

var (
	// claimless is a full cluster before this host has taken the membership lock.
	claimless = observed(cluster("healthy healthy dead"))
	full      = observed(cluster("healthy healthy dead", intent(4), begun(4, 1, 2, 3)))
	roomy     = observed(cluster("healthy healthy", intent(4), begun(4, 1, 2, 3)))
	listed    = observed(cluster("healthy healthy", intent(4), alsoMember(member(4, "added"))))
	founders2 = beforeBootstrap(1, "unspent", founder(1), founder(2))
)

func TestRun(t *testing.T) {
	for _, c := range []struct {
		name   string
		world  script
		steps  string
		step   Step
		reason Reason
		exit   int
	}{
		{"one step after the other", script{world: []Observation{full, listed}}, "remove add", StepEmit, JoinListed, 0},
		{"a step that fails is tried again", script{world: []Observation{full, full, roomy, listed}, fail: 1}, "remove remove add", StepEmit, JoinListed, 0},
		{"a step that happened in spite of its error is not repeated", script{world: []Observation{roomy, listed}, fail: 1}, "add", StepEmit, JoinListed, 0},
		{"a refusal ends it", script{world: []Observation{full}, refusal: true}, "remove release", StepRefuse, StepFailed, 78},
		{"a claim that is refused after it was made", script{world: []Observation{claimless, full}, refusal: true}, "claim release", StepRefuse, StepFailed, 78},
		{"a wait ends with the time", script{world: []Observation{beforeBootstrap(1, "unspent", founder(1))}}, "", StepWait, InitialMembersMissing, 75},
		{"so does one that may need a human", script{world: []Observation{beforeBootstrap(1, "none", founder(1), founder(2), founder(3))}}, "", StepWait, InitialMemberLostDisk, 75},
		{"a looking that cannot be", script{world: []Observation{{}}, err: &Refusal{Err: errors.New("data: permission denied")}}, "", StepRefuse, StepFailed, 78},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			plan, err := Run(ctx, host(4-3*boolInt(c.reason == InitialMembersMissing || c.reason == InitialMemberLostDisk)), &c.world)
			if err != nil || plan.Step != c.step || plan.Reason != c.reason || plan.Exit != c.exit {
				t.Errorf("%s: got %s %s %d, %v; want %s %s %d", c.name, plan.Step, plan.Reason, plan.Exit, err, c.step, c.reason, c.exit)
			}
			if got := strings.Join(c.world.steps, " "); got != c.steps {
				t.Errorf("%s: did %q, want %q", c.name, got, c.steps)
			}
		})
	}
}

// TestRunKeepsTheRestartLockOfHold: while etcd is running, a run changes nothing. It must not release the restart lock
// that hold has taken, because the host may be about to reboot.
func TestRunKeepsTheRestartLockOfHold(t *testing.T) {
	o := observed(cluster("healthy healthy healthy", intent(1, toStop)))
	o.Disk = Disk{State: DiskData, Running: true, ClusterID: clusterID, MemberID: initialMemberID(1)}
	w := &script{world: []Observation{o}}
	if plan, err := Run(t.Context(), host(1), w); err != nil || plan.Reason != ResumeRunning || len(w.steps) > 0 {
		t.Errorf("%s, %v, did %q", plan.Reason, err, w.steps)
	}
}

// TestRunHoldReleases: a run of hold that times out right after it has taken the lock releases it, even if this
// host is configured with other peer URLs than its member has.
func TestRunHoldReleases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		free, held := observed(cluster("healthy healthy healthy")), observed(cluster("healthy healthy healthy", intent(1, toStop)))
		for _, o := range []*Observation{&free, &held} {
			o.Disk = Disk{State: DiskData, Running: true, ClusterID: clusterID, MemberID: initialMemberID(1)}
		}
		w := &script{world: []Observation{free, held}, slow: 3 * time.Second}
		plan, err := RunHold(ctx, host(9), w)
		if did := strings.Join(w.steps, " "); err != nil || plan.Exit != ExitNotNow || did != "claim release" {
			t.Errorf("%s %d, %v, did %q", plan.Reason, plan.Exit, err, did)
		}
	})
}

func toStop(i *Lock) { i.Purpose = ToStop }

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// If a step keeps failing until the timeout, the final plan has the reason step-failed.
func TestRunReportsWhatKeptFailing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		w := &script{world: []Observation{roomy}, fail: 1 << 20}
		plan, err := Run(ctx, host(4), w)
		if err != nil || plan.Reason != StepFailed || plan.Exit != ExitNotNow || !strings.Contains(plan.Text, "unhealthy cluster") {
			t.Errorf("got %s %d %q, %v", plan.Reason, plan.Exit, plan.Text, err)
		}
		if len(w.steps) < 50 || len(w.steps) > 100 {
			t.Errorf("%d attempts in a minute", len(w.steps))
		}
	})
}

// The run times out during an observation. The effect of the preceding step is not confirmed, so the run does not
// succeed.
func TestRunOutOfTimeAfterAStep(t *testing.T) {
	for _, fail := range []int{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			w := &script{world: []Observation{roomy}, slow: 3 * time.Second, fail: fail}
			plan, err := Run(ctx, host(4), w)
			if err != nil || plan.Step != StepWait || plan.Reason != StepFailed || plan.Exit != ExitNotNow {
				t.Errorf("got %s %s %d, %v", plan.Step, plan.Reason, plan.Exit, err)
			}
		})
	}
}

// An observation that was interrupted shows no answers. It must not lead to a bootstrap.
func TestRunDropsAnObservationCutShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		w := &script{world: []Observation{beforeBootstrap(1, "unspent", founder(1), founder(2), founder(3))}, slow: time.Minute}
		plan, err := Run(ctx, host(1), w)
		if err != nil || plan.Step != StepWatch || plan.Exit != ExitNotNow {
			t.Errorf("got %s %s %d, %v", plan.Step, plan.Reason, plan.Exit, err)
		}
	})
}

func TestRunReturnsAnUnexpectedError(t *testing.T) {
	boom := errors.New("boom")
	if _, err := Run(t.Context(), host(4), &script{world: []Observation{{}}, err: boom}); !errors.Is(err, boom) {
		t.Errorf("got %v, want %v", err, boom)
	}
}

// DryRun waits for evidence but not for other hosts, and changes nothing.
func TestDryRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &script{world: []Observation{observed(cluster("healthy healthy silent")), observed(cluster("healthy healthy silent")), full}}
		plans, o, err := DryRun(t.Context(), host(4), w)
		if err != nil || len(plans) != 4 || plans[0].Reason != FullDead || len(o.Clusters) != 1 {
			t.Errorf("got %v, %v", plans, err)
		}
		if len(w.steps) != 0 || w.reports != 2 {
			t.Errorf("a dry run did %q and reported %d times; it watched twice", w.steps, w.reports)
		}
	})

	synctest.Test(t, func(t *testing.T) {
		leaderless := with(observed(), func(o *Observation) { o.Views = []View{served(2, "healthy healthy healthy")} })
		plans, _, err := DryRun(t.Context(), host(4), &script{world: []Observation{leaderless, full}})
		if err != nil || plans[0].Reason != FullDead {
			t.Errorf("during an election: got %v, %v", plans, err)
		}
		start := time.Now()
		plans, _, err = DryRun(t.Context(), host(4), &script{world: []Observation{leaderless}})
		if took := time.Since(start); err != nil || plans[0].Reason != ClusterNoQuorum || took < electionGrace || took > 2*electionGrace {
			t.Errorf("without a quorum: got %v, %v after %s", plans, err, took)
		}
	})

	plans, _, err := DryRun(t.Context(), host(1), &script{world: []Observation{founders2}})
	if err != nil || len(plans) != 1 || plans[0].Step != StepWait {
		t.Errorf("got %v, %v; want one wait at once", plans, err)
	}
}

// The time is up just after a step. The run observes once more and reverts an
// unfinished change if possible.
func TestRunObservesOnceMore(t *testing.T) {
	for _, c := range []struct {
		name  string
		then  Observation
		steps string
	}{
		{"the claim was made", full, "claim release"},
		{"the claim was lost", claimless, "claim"},
		{"this host is added meanwhile", listed, "claim"},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			w := &script{world: []Observation{claimless, claimless, c.then}, slow: 600 * time.Millisecond}
			plan, err := Run(ctx, host(4), w)
			if err != nil || plan.Reason != StepFailed || strings.Join(w.steps, " ") != c.steps {
				t.Errorf("%s: did %q, want %q; got %s, %v", c.name, w.steps, c.steps, plan.Reason, err)
			}
		})
	}
}

// A run that ends during its first observation names the sources that had not answered.
func TestTimeoutDuringFirstObservation(t *testing.T) {
	down := Discovery{Kind: KindV2, Token: "http://h/t", Error: "http://h: no complete answer in time"}
	hangs := []Hint{{Source: "fine"}, {Source: "-discovery-command", Error: "it did not end in time"}}
	for says, o := range map[string]Observation{
		"complete: http://h: no complete answer in time; --discovery-command: it did not end in time": {Discovery: down, Hints: hangs, Failures: []Failure{{URL: "u", Error: "e"}}},
		"complete: --discovery-command: it did not end in time":                                       {Hints: hangs},
		"complete: etcd --version hangs":                                                              {EtcdLate: "etcd --version hangs"},
		"complete (http://h:2380: no complete answer)":                                                {Failures: []Failure{{URL: "http://h:2380", Error: "no complete answer"}}},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			plan, err := Run(ctx, host(1), &script{world: []Observation{o}, slow: time.Hour})
			if err != nil || plan.Exit != ExitNotNow || !strings.HasSuffix(plan.Text, says) || strings.Contains(plan.Hint, "dead-after") {
				t.Errorf("got %+v, %v, want %q", plan, err, says)
			}
		})
	}
}

// A standby host may wait for months, so it observes rarely: each login costs etcd a
// tenth of a second.
func TestPauses(t *testing.T) {
	for reason, want := range map[Reason]time.Duration{ClusterFull: standbyPause, AuthFailed: standbyPause, ClusterNoQuorum: longestPause} {
		p := pacer{standbyPause}
		if got := p.next(*wait(reason, "", ""), 0); got != want {
			t.Errorf("%s: pauses for %s, want %s", reason, got, want)
		}
	}
}

// The pause ends when the evidence on an unreachable member is complete.
func TestPauseEndsWithTheWindow(t *testing.T) {
	c := cluster("healthy healthy silent")
	h := &c.Members[2].Health
	h.Unreachable, h.Stalled = window, window-Duration(300*time.Millisecond)
	p := pacer{longestPause}
	if got := p.next(*watch(""), observed(c).untilVerdict(host(4))); got != 300*time.Millisecond {
		t.Errorf("pauses for %s, want 300ms", got)
	}
	if due := observed(cluster("healthy healthy healthy")).untilVerdict(host(4)); due != 0 {
		t.Errorf("without an unreachable member a verdict is due in %s", due)
	}
}

// counting is a World that counts observations, and reports the lease and the revision of a claim.
type counting struct {
	script
	observed int
}

func (c *counting) Observe(ctx context.Context) (Observation, error) {
	c.observed++
	return c.script.Observe(ctx)
}

func (c *counting) Do(ctx context.Context, plan Plan) error {
	if plan.Step == StepClaim {
		time.Sleep(c.script.slow)
		plan.Lock.Lease, plan.Lock.Revision = 7, 8
	}
	return c.script.Do(ctx, plan)
}

// A run does not observe again after a step whose effect it knows, unless the step was
// slow: the evidence would be old.
func TestRunKnowsWhatItDid(t *testing.T) {
	for slow, want := range map[time.Duration]int{0: 2, maxReuseAge + time.Second: 4} {
		synctest.Test(t, func(t *testing.T) {
			world := []Observation{claimless, listed}
			if slow > 0 {
				world = []Observation{claimless, full, roomy, listed}
			}
			w := &counting{world: world, slow: slow}
			plan, err := Run(t.Context(), host(4), w)
			if got := strings.Join(w.steps, " "); err != nil || plan.Reason != JoinListed || got != "claim remove add" || w.observed != want {
				t.Errorf("steps that take %s: did %q with %d observations, want %d: %s, %v", slow, got, w.observed, want, plan.Reason, err)
			}
		})
	}
}

// A second dead member may have come back while the first was removed, so the run observes again.
func TestRunObservesBeforeEachRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		back := cluster("healthy healthy healthy dead healthy", intent(6), begun(6, 1, 2, 3, 4, 5))
		back.Members = slices.Delete(back.Members, 3, 4)
		joined := back
		joined.Members = append(slices.Clone(back.Members), member(6, "added"))
		w := &counting{world: []Observation{observed(cluster("healthy healthy healthy dead dead")), observed(back), observed(joined)}}
		plan, err := Run(t.Context(), host(6, strategy(Prune), size(5)), w)
		if got := strings.Join(w.steps, " "); err != nil || plan.Reason != JoinListed || got != "claim remove add forget" {
			t.Errorf("did %q: %s, %v", got, plan.Reason, err)
		}
	})
}

// A server may confirm every step immediately, and execute none.
func TestRunPausesIfNothingHappens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		w := &endless{counting{world: []Observation{claimless}}, cancel}
		plan, err := Run(ctx, host(4), w)
		if steps := len(w.steps); err != nil || plan.Exit != ExitNotNow || steps < maxSteps || steps > 3*maxSteps {
			t.Errorf("did %d steps in a minute: %s, %v", steps, plan.Reason, err)
		}
	})
}

// endless ends a run that would otherwise take steps forever.
type endless struct {
	counting
	cancel func()
}

func (e *endless) Do(ctx context.Context, plan Plan) error {
	if len(e.steps) > 10*maxSteps {
		e.cancel()
	}
	return e.counting.Do(ctx, plan)
}

// TestRunMovesDespiteASlowAnswer: watching a moved member takes a minute. One observation in which a member answers
// too late must not end the watch.
func TestRunMovesDespiteASlowAnswer(t *testing.T) {
	moved := func(c *Cluster) { c.Members[0].PeerURLs = []string{hostURL(4)} }
	w := &script{slow: 10 * time.Second, world: []Observation{
		hasData(1, cluster("silent healthy healthy")),
		hasData(1, cluster("silent healthy cutoff")),
		hasData(1, cluster("dead healthy healthy")),
		hasData(1, cluster("dead healthy healthy", intent(4, func(i *Lock) { i.Purpose = ToRepair }))),
		hasData(1, cluster("healthy healthy healthy", moved)),
	}}
	synctest.Test(t, func(t *testing.T) {
		plan, err := Run(t.Context(), host(4), w)
		if did := strings.Join(w.steps, " "); err != nil || plan.Reason != ResumeMember || did != "claim update" {
			t.Errorf("did %q, then %s: %s, %v", did, plan.Reason, plan.Text, err)
		}
	})
}

// TestRunKnowsItsEntry: without the leader's progress, a run starts an entry only if it has added that entry
// itself, or if the leader answers but never reports its progress.
func TestRunKnowsItsEntry(t *testing.T) {
	entry, ran := member(4, "added"), member(4, "added")
	ran.Health.Match = 50
	hidden := observed(cluster("unreached healthy healthy", intent(4), alsoMember(entry), noProof))
	untold := observed(cluster("healthy healthy healthy", intent(4), alsoMember(entry), noProof))
	told := observed(cluster("healthy healthy healthy", intent(4), alsoMember(ran)))
	stranger := observed(cluster("healthy healthy", other, named, intent(4), begun(4, 1, 2, 3)))
	busy := observed(cluster("healthy healthy", other, named, intent(5)))
	for name, c := range map[string]struct {
		world script
		want  Reason
	}{
		"added now":               {script{world: []Observation{roomy, hidden}}, JoinListed},
		"added without an answer": {script{world: []Observation{roomy, hidden}, fail: 1}, JoinListed},
		"added before":            {script{world: []Observation{hidden}}, NoEvidence},
		"never told":              {script{world: []Observation{untold}}, JoinListed},
		"answers now and then":    {script{world: slices.Repeat([]Observation{untold, hidden}, 2*maxProgressMisses)}, NoEvidence},
		"told once that it ran":   {script{world: []Observation{told, untold}}, NoEvidence},
		"added elsewhere":         {script{world: []Observation{stranger, hidden}}, NoEvidence},
		"told elsewhere":          {script{world: []Observation{busy, untold}}, JoinListed},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if plan, err := Run(ctx, host(4), &c.world); err != nil || plan.Reason != c.want {
				t.Errorf("%s: %s (%v), want %s", name, plan.Reason, err, c.want)
			}
		})
	}
}

// ending is the expected result of a two-minute run in a scripted world.
type ending struct {
	world script
	want  Reason
}

func wantEndings(t *testing.T, p Policy, all map[string]ending) {
	for name, c := range all {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
				defer cancel()
				if plan, err := Run(ctx, p, &c.world); err != nil || plan.Reason != c.want {
					t.Errorf("%s (%v), want %s: %s", plan.Reason, err, c.want, plan.Text)
				}
			})
		})
	}
}

// times repeats observations. The pauses between them grow to a second, unless a verdict is due.
func times(n int, o ...Observation) []Observation { return slices.Repeat(o, n) }

func ledBy(i int) func(*Cluster) { return func(c *Cluster) { c.Leader = c.Members[i].ID } }

// TestRunWatchesAnUnreachableLeader: the members name a dead leader until they elect a new one. Its host has lost its
// disk, and must not get a final refusal, however long the run has lasted before.
func TestRunWatchesAnUnreachableLeader(t *testing.T) {
	dead := observed(cluster("dead healthy healthy", noProof, ledBy(0)))
	again := observed(cluster("dead healthy healthy", noProof, ledBy(0), func(c *Cluster) { c.Term++ }))
	elected := observed(cluster("dead healthy healthy", noProof, ledBy(1)))
	alone := beforeBootstrap(1, "none", founder(1), founder(2), founder(3))
	wantEndings(t, host(1), map[string]ending{
		"after a long wait":  {script{world: append(times(30, alone), dead, dead, elected)}, NoEvidence},
		"around a long wait": {script{world: slices.Concat(times(1, dead), times(30, alone), times(1, dead, elected))}, NoEvidence},
		"in slow looks":      {script{world: times(1, dead, dead, elected), slow: electionGrace + time.Second}, NoEvidence},
		"in two terms":       {script{world: append(times(20, dead, again), elected)}, NoEvidence},
		"for good":           {script{world: times(1, dead)}, OwnURLsInUse},
		"for good, slowly":   {script{world: times(1, dead), slow: electionGrace + time.Second}, OwnURLsInUse},
	})
}

// TestRunWaitsOutALateElection: a host whose data belongs to a member at another address watches that member. An
// election during that time must not make it start its etcd.
func TestRunWaitsOutALateElection(t *testing.T) {
	watching, back := hasData(1, cluster("silent healthy healthy")), hasData(1, cluster("healthy healthy healthy"))
	electing := with(hasData(1), func(o *Observation) { o.Views = []View{served(2, "silent healthy healthy")} })
	wantEndings(t, host(4), map[string]ending{
		"it ends":     {script{world: append(times(20, watching), electing, electing, back), slow: time.Second / 2}, DataElsewhere},
		"it does not": {script{world: append(times(20, watching), electing), slow: time.Second / 2}, ResumeUnconfirmed},
	})
}

// TestRunBootstrapsOnlyIfNobodyAnswers: the listed hosts are empty, but cannot speak for the members that other sources
// name. A host bootstraps only after a whole --dead-after during which those could have answered.
func TestRunBootstrapsOnlyIfNobodyAnswers(t *testing.T) {
	silent := with(beforeBootstrap(1, "none", founder(1), founder(2), founder(3)), func(o *Observation) {
		o.Discovery.Kind = KindSRV
		o.EmptyHosts = []EmptyHost{emptyProof(*o, 2), emptyProof(*o, 3)}
	})
	member := with(silent, func(o *Observation) { o.Views = []View{served(2, "dead healthy dead dead")} })
	quorate := with(silent, func(o *Observation) { o.Clusters = []Cluster{cluster("silent healthy healthy healthy")} })
	listed := with(silent, func(o *Observation) { o.Views = []View{served(2, "dead healthy dead")} })
	noList := with(silent, func(o *Observation) { o.Discovery = Discovery{Kind: KindSRV, Error: "no answer"} })
	denied := with(silent, func(o *Observation) { o.Failures = []Failure{{Denied: TLSFailed, Dated: true}} })
	hung := with(silent, func(o *Observation) { o.Failures = []Failure{{URL: hostURL(2), Hangs: true}} })
	waiting := with(silent, func(o *Observation) { o.Views = []View{served(2, "unstarted unstarted unstarted")} })
	wantEndings(t, host(1, size(3), func(p *Policy) { p.Endpoints = true }), map[string]ending{
		"a port hangs":               {script{world: times(1, hung)}, ClusterUnreachable},
		"it hangs, and closes":       {script{world: append(times(80, hung), silent)}, InitialMemberWatch},
		"it hangs, and is a founder": {script{world: append(times(80, hung), waiting)}, InitialMembersDiffer},
		"silence":                    {script{world: times(1, silent), refusal: true}, StepFailed}, // writing the bootstrap record fails
		"a member, and silence":      {script{world: times(1, member, silent)}, ClusterUnreachable},
		"listed hosts are wiped":     {script{world: times(1, listed, silent), refusal: true}, StepFailed},
		"a quorum, and silence":      {script{world: times(1, quorate, silent)}, ClusterUnreachable},
		"no list for a long time":    {script{world: append(times(80, noList), silent)}, InitialMemberWatch},
		"a denial, and silence":      {script{world: times(1, denied, silent)}, ClusterUnreachable},
	})
}

// TestRunTakesNoFreedSlot: the discovery service is restored from an early backup while a new host waits.
func TestRunTakesNoFreedSlot(t *testing.T) {
	full, empty := beforeBootstrap(4, "none", founder(1), founder(2), founder(3)), beforeBootstrap(4, "none")
	member := with(beforeBootstrap(4, "none", founder(2)), func(o *Observation) { o.Views = []View{served(2, "dead healthy dead")} })
	wantEndings(t, host(4), map[string]ending{
		"a new token":           {script{world: times(1, empty), refusal: true}, StepFailed}, // writing the bootstrap record fails
		"it was full":           {script{world: times(1, full, empty)}, ClusterUnreachable},
		"a member, and silence": {script{world: times(1, member, beforeBootstrap(4, "none", founder(2)))}, ClusterUnreachable},
	})
}

// Without a configured size, each cluster keeps the number of members from its first observation, even if another
// cluster answers in between.
func TestCountIsOfOneCluster(t *testing.T) {
	one, two, three := "healthy", "healthy healthy", "healthy healthy healthy"
	for name, c := range map[string]struct {
		looks [][]Cluster
		size  int
	}{
		"after a removal":       {[][]Cluster{{cluster(three, named)}, {cluster(two, named)}}, 3},
		"no answer":             {[][]Cluster{{cluster(three, named)}, {}}, 3},
		"two answer":            {[][]Cluster{{cluster(three, named)}, {cluster(one, other, named), cluster(two, named)}}, 3},
		"a stranger before":     {[][]Cluster{{cluster(three, other, named)}, {cluster(one, named)}}, 1},
		"a stranger in between": {[][]Cluster{{cluster(two, named)}, {cluster(one, other, named)}, {cluster(three, named)}}, 2},
	} {
		var m runHistory
		p := host(4)
		for _, clusters := range c.looks {
			p = m.settle(RulesJoin, p, with(observed(clusters...), func(o *Observation) { o.Discovery = Discovery{} }))
		}
		if p.Size != c.size || !p.Settled {
			t.Errorf("%s: size %d, want the count %d", name, p.Size, c.size)
		}
	}
}

// outdatedScript finds its policy outdated after the first step.
type outdatedScript struct {
	script
	preparations int
}

func (s *outdatedScript) PrepareToJoin(_ context.Context, o Observation) (Observation, error) {
	s.preparations++
	if len(s.steps) > 0 {
		return o, settingsChanged{}
	}
	return o, nil
}

type settingsChanged struct{}

func (settingsChanged) Error() string   { return "the settings have changed" }
func (settingsChanged) OutdatesPolicy() {}

// outdatedStep finds its policy outdated instead of doing the first step.
type outdatedStep struct{ script }

func (s *outdatedStep) Do(_ context.Context, plan Plan) error {
	s.steps = append(s.steps, string(plan.Step))
	return settingsChanged{}
}

func TestOutdatedStepIsNotRepeated(t *testing.T) {
	w := &outdatedStep{script{world: []Observation{full}}}
	plan, err := Run(t.Context(), host(4), w)
	if plan.Step != "" || err != nil || len(w.steps) != 1 {
		t.Errorf("Run = %q, %v after the steps %q, want the zero plan after one step", plan.Step, err, w.steps)
	}
}

func TestOutdatedPolicyKeepsTheLock(t *testing.T) {
	w := &outdatedScript{world: []Observation{full}, fail: 1}
	plan, err := Run(t.Context(), host(4), w)
	if err != nil {
		t.Fatal(err)
	}

	if plan.Step != "" {
		t.Errorf("the plan has the step %q, want none", plan.Step)
	}
	if want := []string{"remove"}; !slices.Equal(w.steps, want) {
		t.Errorf("the steps are %q, want %q", w.steps, want)
	}
}

func TestDryRunDoesNotPrepare(t *testing.T) {
	w := &outdatedScript{world: []Observation{roomy}}
	if _, _, err := DryRun(t.Context(), host(4), w); err != nil {
		t.Fatal(err)
	}
	if w.preparations != 0 {
		t.Errorf("the host was prepared %d times, want 0", w.preparations)
	}
}

// A removed member has no list while it has its data, and must not keep the size that it has seen then.
func TestSizeOfTheListReplacesTheFirstSeenSize(t *testing.T) {
	o := hasData(1, cluster("healthy healthy healthy", named, func(c *Cluster) { c.Members = c.Members[1:] }))
	list := o.Discovery
	list.Kind, o.Discovery = KindStatic, Discovery{}
	p := host(1, func(p *Policy) { p.WhenEmpty = true }).Settle(o)

	o.Disk, o.Discovery = o.Disk.archivedAs(""), list
	if plan := Decide(p.Settle(o), o); plan.Reason != LockClaim {
		t.Errorf("reason = %s, want %s: %s", plan.Reason, LockClaim, plan.Text)
	}
}
