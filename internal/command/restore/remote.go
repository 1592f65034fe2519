package restore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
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

// request asks for consent, and writes the request. It is no error if another command has written one first.
func (c Remote) request(ctx context.Context, old record, offer remoterestore.Offer) error {
	choice, fileKey, err := c.chooseWithKey(ctx) // only now, because the members upload snapshots until they are off
	if err != nil {
		return err
	}
	snap := remoterestore.Snapshot{Name: choice.Name, Size: choice.Size, SHA256: choice.SHA256, HeaderSHA256: choice.HeaderSHA256}
	if snap.Key, err = wrapFileKey(fileKey, offer.Recipient); err != nil {
		return exit.Refused(err)
	}
	if err := c.Consent(ctx, describeRestore(choice, offer.Host, time.Now()), "Restore this snapshot?"); err != nil {
		return err
	}
	err = c.Mailbox.replace(ctx, old, remoterestore.Request{State: remoterestore.Requested, Host: offer.Host, Nonce: offer.Nonce, Snapshot: snap})
	if err != nil && !errors.Is(err, bucket.ErrConflict) {
		return exit.NotNow(errors.New(logging.WithHint(err.Error(), "run this command again, which follows the restore if the request has arrived after all")))
	}
	return nil
}

var errWrongIdentity = errors.New("--identity cannot decrypt the snapshot")

// chooseWithKey returns the snapshot to restore, and the key of that one file.
func (c Remote) chooseWithKey(ctx context.Context) (choice backup.Choice, fileKey []byte, err error) {
	if choice, err = c.choose(ctx); err != nil {
		return choice, nil, err
	}
	header, err := c.Snapshots.Source(choice.Manifest).Header(ctx)
	if err != nil {
		return choice, nil, err
	}
	if fileKey, err = age.DecryptHeader(header, c.Identities...); err != nil {
		return choice, nil, exit.Refused(fmt.Errorf("%w %s: %w", errWrongIdentity, choice.Name, err))
	}
	return choice, fileKey, nil
}

func (c Remote) choose(ctx context.Context) (backup.Choice, error) {
	if c.Name == "" {
		return c.Snapshots.Latest(ctx)
	}
	m, err := c.Snapshots.Manifest(ctx, c.Name)
	return backup.Choice{Manifest: m}, err
}

// describeRestore returns what the operator must know before a restore.
func describeRestore(s backup.Choice, on remoterestore.Host, now time.Time) string {
	var b strings.Builder
	fmt.Fprintf(&b, "SNAPSHOT  %s (%s)\n", s.Name, format.Bytes(s.Size))
	fmt.Fprintf(&b, "TAKEN     %s, %s ago\n", s.Time.UTC().Format(time.DateTime+" UTC"), now.Sub(s.Time).Round(time.Second))
	fmt.Fprintf(&b, "REVISION  %d of cluster %s\n", s.Revision, s.Cluster)
	fmt.Fprintf(&b, "HOST      %s\n\nWILL BE LOST\n", on.Name)
	fmt.Fprintf(&b, "  - Every write after revision %d, including changes to users and permissions.\n", s.Revision)
	if !s.Quorum {
		b.WriteString("  - The member had no quorum, so it may have lacked writes from long before that time.\n")
	}
	b.WriteString("\nMAKE SURE\n  - The old hosts are destroyed. One that is only stopped, or cut off from the bucket, can run a second cluster.\n")
	for _, warning := range s.Warnings {
		b.WriteString("  - This is the right snapshot: " + warning + ".\n")
	}
	return format.PrintableLines(b.String())
}

// Withdraw ends the request that is under way, or replaces one that cannot be verified. It returns a text that says so.
func (c Remote) Withdraw(ctx context.Context) (string, error) {
	r, life, err := c.Mailbox.read(ctx)
	if err != nil {
		return "", exit.NotNow(err)
	}
	next := r.Ended(remoterestore.Withdrawn, "an operator passed --withdraw")
	switch {
	case remoterestore.MayHaveData(r.Record, life):
		if err := c.confirmDestroyed(ctx, r); err != nil {
			return "", err
		}
	case !r.IsOpen():
		return "no restore is under way", nil
	}
	if r.Invalid != "" {
		next.Nonce = rand.Text() // gives the object a new ETag
	}
	if err := c.Mailbox.replace(ctx, r, next); err != nil {
		return "", exit.NotNow(errors.New(logging.WithHint(err.Error(), "run this command again")))
	}
	return "the request is withdrawn", nil
}

// confirmDestroyed returns nil if the operator states that no host with restored data is left.
func (c Remote) confirmDestroyed(ctx context.Context, r record) error {
	const risk = "If it ever starts etcd again, another restore results in two clusters.\n"
	if r.Invalid != "" {
		return c.Consent(ctx, "The request cannot be verified, so any host of the group may have restored data. "+risk,
			"Were all hosts replaced since it was written?")
	}
	offers, err := c.Mailbox.Offers(ctx, remoterestore.OfferTTL)
	if err != nil {
		return exit.NotNow(err)
	}
	if slices.ContainsFunc(offers, func(o remoterestore.Offer) bool { return o.Nonce == r.Nonce }) {
		text := fmt.Sprintf("host %q has committed the restore, and was running within the last %s", r.Host.Name, remoterestore.OfferTTL)
		return exit.NotNow(errors.New(logging.WithHint(text, withdrawHint)))
	}
	return c.Consent(ctx, fmt.Sprintf("Host %q may have the data of the restored cluster %s. ", r.Host.Name, r.Cluster)+risk,
		"Is that host destroyed, with its disk?")
}
