package restore

import (
	"context"
	"errors"
	"time"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// Remote is the operator's side of a restore without a login.
type Remote struct {
	Host       *host.Host // an observer
	Mailbox    *Mailbox
	Snapshots  backup.Remote // may have more keys than the mailbox
	Name       string        // of the snapshot, or "" for the latest one
	Identities []age.Identity
	// Consent shows a text, and returns nil if the operator agrees to the question.
	Consent func(ctx context.Context, text, question string) error
}

const withdrawHint = "destroy that host, run this command with --withdraw, and then run it again"

// Run requests a restore, or follows the one that is under way, until the restored cluster serves. It returns a text
// that says so. It gives up if nothing changes for the time of --timeout.
func (c Remote) Run(ctx context.Context) (string, error) {
	first, shown, shownAt := "", "", time.Now()
	isRequested := false
	for round := 0; ; round++ {
		plan, r, err := c.decide(ctx, &first)
		isRequested = isRequested || r.IsOpen() || plan.Step == remoterestore.CommandRequest
		switch {
		case err != nil && first == "":
			return "", exit.NotNow(err)
		case err != nil:
			plan = remoterestore.CommandPlan{Step: remoterestore.CommandWait, Text: err.Error()}
		}
		if round == 0 && plan.Step == remoterestore.CommandWait {
			// Any other failure may be gone after the wait, because a last upload may still arrive.
			if _, _, err := c.chooseWithKey(ctx); errors.Is(err, errWrongIdentity) {
				return "", err
			}
		}
		switch plan.Step {
		case remoterestore.CommandRequest:
			err, shownAt = c.request(ctx, r, plan.Offer), time.Time{}
			if err != nil {
				return "", err
			}
		case remoterestore.CommandWithdraw:
			_ = c.Mailbox.replace(ctx, r, r.Ended(remoterestore.Withdrawn, plan.Text)) // the next read shows whether it worked
		case remoterestore.CommandDone:
			if c.Name != "" && c.Name != r.Snapshot.Name {
				return "", refusal("another command was faster: "+plan.Text, "to restore "+c.Name+" instead, scale the group to zero and back, and run this command again")
			}
			return plan.Text + "; the other hosts join it by themselves", nil
		case remoterestore.CommandFailed:
			return "", exit.NotNow(errors.New(format.Printable(plan.Text) + "; to try again, run the same command"))
		case remoterestore.CommandRunning:
			return "", refusal(plan.Text+": a restored cluster would be a second one",
				"to give up that cluster, scale the group to zero and back, and run this command again")
		case remoterestore.CommandUnknown:
			return "", refusal(plan.Text, "check --secret-file; if it is right, replace all hosts of the group, run this command with --withdraw, and then run it again")
		}
		if plan.Text != shown || shownAt.IsZero() {
			shown, shownAt = plan.Text, time.Now()
			c.show(ctx, plan)
		}
		if time.Since(shownAt) > c.Host.Settings.Timeout {
			return "", exit.NotNow(errors.New(logging.WithHint("nothing has changed within --timeout: "+format.Printable(shown), timeoutHint(r))))
		}
		if sleep.For(ctx, activePause); ctx.Err() != nil {
			return "", interrupted(isRequested)
		}
	}
}

func interrupted(isRequested bool) error {
	if isRequested {
		return exit.NotNow(errors.New("interrupted: a restore that was requested continues, and this command follows it if you run it again"))
	}
	return exit.NotNow(errors.New("interrupted: no restore was requested"))
}

func refusal(text, hint string) error {
	return exit.Refused(errors.New(logging.WithHint(format.Printable(text), hint)))
}

func timeoutHint(r record) string {
	switch r.State {
	case remoterestore.Requested:
		return "to keep following the restore, run this command again; to cancel it, add --withdraw"
	case remoterestore.Committed:
		return "to keep following the restore, run this command again; if etcd cannot start there, " + withdrawHint
	}
	return "if the cluster still runs, repair the network instead; otherwise scale the group to zero and back, and run this command again"
}

func (c Remote) show(ctx context.Context, plan remoterestore.CommandPlan) {
	switch log := c.Host.Reporter.Log; {
	case plan.Text == "" || ctx.Err() != nil:
	case plan.Step == remoterestore.CommandWait:
		log.Info("waiting: " + format.Printable(plan.Text))
	default:
		log.Info(format.Printable(plan.Text))
	}
}

// decide observes and decides once. It sets first to the digest of the first request that it reads.
func (c Remote) decide(ctx context.Context, first *string) (plan remoterestore.CommandPlan, r record, err error) {
	r, life, err := c.Mailbox.read(ctx)
	if err != nil {
		return plan, r, err
	}
	if *first == "" {
		*first = r.Digest
	}
	if mayRequest := !r.IsOpen() && r.Digest == *first; mayRequest {
		if life.Answers, err = answeringMember(ctx, c.Host); err != nil {
			return plan, r, err
		}
	}
	offers, err := c.Mailbox.Offers(ctx, remoterestore.OfferTTL)
	return remoterestore.DecideCommand(remoterestore.CommandView{First: *first, Record: r.Record, Life: life, Offers: offers}), r, err
}
