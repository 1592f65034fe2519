package remoterestore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// Remote is the operator's side of a restore without a login.
type Remote struct {
	Host           *host.Host // an observer
	Mailbox        *Mailbox
	Keys           signed.Keys // verify manifests, and may include a former secret
	SnapshotBucket string      // --snapshot-bucket
	Query          snapcatalog.Query
	Command        []string // see backup.Catalog
	AsIs           bool     // see restore.Options
	SnapshotUsers  bool     // see restore.Newer
	Identities     []age.Identity
	TempDir        string // see snapfile.Source
	Meter          *progress.Meter
	// Consent shows a text, and returns nil if the operator agrees to the question.
	Consent func(ctx context.Context, preview output.Result, question string) error

	// SetArgument sets these.
	name string         // of the snapshot, or "" for the latest one
	from *backup.Bucket // the only place to look in, or nil
}

const withdrawHint = "destroy that host, run this command with --withdraw, and then run it again"

// Run requests a restore, or follows the one that is under way, until the restored cluster serves. It returns a text
// that says so. It gives up if nothing changes for the time of --timeout.
func (remote Remote) Run(ctx context.Context) (string, error) {
	v, r, err := remote.observe(ctx, nil)
	if err != nil {
		return "", exit.NotNow(remote.withReplicaHint(err))
	}

	if err := remote.checkBeforeWait(ctx, v); err != nil {
		return "", err
	}

	first := v
	var shown rules.CommandPlan
	var shownAt time.Time
	isRequested := false
	for {
		plan := rules.DecideCommand(v)
		if err != nil {
			// The last observation has failed, as during an outage of the bucket. A restore may go on meanwhile.
			plan = rules.CommandPlan{Step: rules.CommandWait, Text: err.Error()}
		}
		isRequested = isRequested || r.IsOpen() || plan.Step == rules.CommandRequest
		if plan.Step == rules.CommandDone || plan.Step == rules.CommandRepeated {
			return remote.conclude(ctx, plan, r.Request)
		}
		if err := remote.execute(ctx, plan, v, r); err != nil {
			return "", err
		}
		if plan.Text != shown.Text || plan.Step == rules.CommandRequest {
			shown = plan
			shownAt = time.Now()
			remote.show(ctx, plan)
		} else if time.Since(shownAt) > remote.Host.Settings().Timeout {
			return "", exit.NotNow(errors.New("nothing has changed within --timeout: " + format.Printable(shown.Text))).WithHint(advice.Text(timeoutHint(r)))
		}
		sleep.For(ctx, activePause)
		if ctx.Err() != nil {
			return "", interrupted(isRequested)
		}
		v, r, err = remote.observe(ctx, &first)
	}
}

// withReplicaHint adds to a failure of the token's bucket what to do if that is lost.
func (remote Remote) withReplicaHint(err error) error {
	return fmt.Errorf("%w; if the bucket %s is lost and has a replica, put the replica's name and region into the token's URL, "+
		"launch hosts with that URL, and pass it as --discovery", err, remote.Mailbox.store.Location().Bucket)
}

// checkBeforeWait spares the operator a wait after which a flag turns out to be wrong. Any other failure may be gone after
// the wait, because a last upload may still arrive.
func (remote Remote) checkBeforeWait(ctx context.Context, v rules.CommandView) error {
	if _, err := backup.ParseBucket(remote.SnapshotBucket); err != nil {
		return err
	}

	if rules.DecideCommand(v).Step != rules.CommandWait {
		return nil
	}

	stores, err := remote.stores(v.Offers)
	if err != nil {
		return nil
	}

	choice, err := remote.choose(ctx, backup.Catalog{Stores: stores, Keys: remote.Keys})
	if err == nil {
		_, err = remote.fileKeyOf(ctx, choice)
	}

	if errors.Is(err, errWrongIdentity) {
		return err
	}

	return nil
}

// execute carries out a step. An error ends the command.
func (remote Remote) execute(ctx context.Context, plan rules.CommandPlan, v rules.CommandView, r record) error {
	switch plan.Step {
	case rules.CommandRequest:
		return remote.request(ctx, v, r, plan.Offer)
	case rules.CommandWithdraw:
		_ = remote.Mailbox.replace(ctx, r, r.Ended(rules.Withdrawn, plan.Text)) // the next read shows whether it worked
	case rules.CommandFailed:
		remote.Mailbox.discardRebuilt(ctx, r.Snapshot)
		return exit.NotNow(errors.New(format.Printable(plan.Text) + "; to try again, run the same command"))
	case rules.CommandRunning:
		return refusal(plan.Text+": a restored cluster would be a second one",
			"to give up that cluster, scale the group to zero and back, and run this command again")
	case rules.CommandUnknown:
		return refusal(plan.Text, "check --secret-file; if it is right, replace all hosts that ran when the request was written, "+
			"run this command with --withdraw, and then run it again")
	}

	return nil
}

func interrupted(isRequested bool) error {
	if isRequested {
		return exit.NotNow(errors.New("interrupted: a restore that was requested continues, and this command follows it if you run it again"))
	}
	return exit.NotNow(errors.New("interrupted: no restore was requested"))
}

func refusal(text, hint string) error {
	return exit.Refused(errors.New(format.Printable(text))).WithHint(advice.Text(hint))
}

func timeoutHint(r record) string {
	switch r.State {
	case rules.Requested:
		return "to keep following the restore, run this command again; to cancel it, add --withdraw"
	case rules.Committed:
		return "to keep following the restore, run this command again; if etcd cannot start there, " + withdrawHint
	}
	return "if the cluster still runs, repair the network instead; otherwise scale the group to zero and back, and run this command again"
}

func (remote Remote) show(ctx context.Context, plan rules.CommandPlan) {
	log, until := remote.Host.Log(), time.Now().Add(remote.Host.Settings().Timeout)
	switch {
	case plan.Text == "" || ctx.Err() != nil:
	case plan.Step == rules.CommandWait && plan.Hint == "":
		logrole.Activity.In(log).Info("waiting: " + plan.Text)
		logging.ConsoleOf(log).SetWait("waiting: "+plan.Text, until)
	case plan.Step == rules.CommandWait: // it stays on the screen, because the hint refers to it
		log.Info("waiting: " + plan.Text)
		logrole.Hint.In(log).Info(format.HintLabel + plan.Hint)
		logging.ConsoleOf(log).SetWait("waiting", until)
	default:
		log.Info(format.Printable(plan.Text))
	}
}

// observe reads the bucket, and looks for members. The parameter first is the first view of this run, or nil.
func (remote Remote) observe(ctx context.Context, first *rules.CommandView) (v rules.CommandView, r record, err error) {
	if r, v.Life, err = remote.Mailbox.read(ctx); err != nil {
		return v, r, err
	}

	v.First, v.Record, v.WantsOther = r.Digest, r.Record, remote.wantsOther(r.Request)
	if first != nil {
		v.First = first.First
		v.BeatsAgain = v.Life.Heartbeat.Counter > first.Life.Heartbeat.Counter
	}

	if mayRequest := !r.IsOpen() && r.Digest == v.First; mayRequest {
		_, o, err := remote.Host.Observe(ctx)
		if err != nil {
			return v, r, err
		}
		v.Life.Answers = answeringMember(o)
		_, v.Serves = clusterIn(o, r.Cluster)
	}

	v.Offers, err = remote.Mailbox.Offers(ctx, rules.OfferTTL)
	return v, r, err
}

// wantsOther reports whether this command asks for another restore than a request did.
func (remote Remote) wantsOther(r rules.Request) bool {
	origin := r.Snapshot.Origin()
	isOtherName := remote.name != "" && remote.name != origin.Name
	isOtherPlace := remote.name == "" && remote.from != nil && rules.PlaceOf(remote.Mailbox.directoryOf(*remote.from)) != origin.Place
	isOtherTimeline := remote.Query.Timeline != "" && string(remote.Query.Timeline) != r.Timeline
	return isOtherName || isOtherPlace || isOtherTimeline || remote.wantsOtherMoment(r) || remote.AsIs != r.AsIs
}
