package remoterestore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"filippo.io/age"

	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// request asks for consent, and writes the request. It is no error if another command has written one first.
func (remote Remote) request(ctx context.Context, v rules.CommandView, old record, offer rules.Offer) error {
	stores, err := remote.stores(v.Offers)
	if err != nil {
		return err
	}

	// The choice is made only now, because members upload until they are off.
	snapshots := backup.Catalog{Stores: stores, Keys: remote.Keys, Command: remote.Command}
	return remote.withChoice(ctx, snapshots, func(choice backup.Choice, rebuilt *io.SectionReader) error {
		if remote.name != "" && remote.Query.At.IsLatest() {
			if later := snapshots.LaterThan(ctx, choice); later != nil {
				logrole.Warnf(remote.Host.Log(), "%s", later)
			}
		}

		newer := remote.readNewer(ctx, snapshots, choice) // its warning must precede the question
		if err := remote.checkNewerUsers(ctx, choice, newer, offer); err != nil {
			return err
		}

		snap, err := remote.prepare(ctx, choice, rebuilt, offer, v.Life)
		if err != nil {
			return err
		}
		if snap.Newer, err = remote.Mailbox.uploadNewer(ctx, newer, offer); err != nil {
			return err
		}

		return remote.writeRequest(ctx, old, rules.Request{
			State:    rules.Requested,
			Host:     offer.Host,
			Nonce:    offer.Nonce,
			Snapshot: snap,
			AsIs:     remote.AsIs,
			Timeline: string(choice.Timeline.ID),
			At:       storedMoment(remote.Query.At),
		})
	})
}

// prepare asks for consent, and returns what the host of an offer is to read. It uploads the rebuilt snapshot, if there
// is one.
func (remote Remote) prepare(ctx context.Context, choice backup.Choice, rebuilt *io.SectionReader, offer rules.Offer,
	life rules.Life) (snap rules.Snapshot, err error) {
	fileKey, err := remote.fileKeyOf(ctx, choice)
	if err != nil {
		return snap, err
	}

	snap = rules.Snapshot{Name: choice.Name, Size: choice.Size, SHA256: choice.SHA256, HeaderSHA256: choice.HeaderSHA256}
	snap.Directory = remote.Mailbox.directoryOf(choice.Store)

	if !remote.Query.At.IsLatest() {
		remote.Host.Log().Info(choice.DescribeMoment(remote.Query.At))
	}

	shown := newPreview(choice, offer.Host.Name, remote.precautions(choice, life), remote.goesBack() && !remote.SnapshotUsers, time.Now())
	if rebuilt != nil {
		shown.addUpload(rebuilt.Size(), remote.Mailbox.Snapshots().SignedAs())
	}
	if err := remote.Consent(ctx, shown, "Restore this snapshot?"); err != nil {
		return snap, err
	}

	if rebuilt != nil {
		if snap, fileKey, err = remote.uploadRebuilt(ctx, choice, rebuilt); err != nil {
			return snap, err
		}
	}

	snap.Revision, snap.FileName = choice.At.Revision, choice.Source().Name
	snap.State = format.StoredState(choice.State())
	if snap.Key, err = encryptFor(offer.Recipient, fileKey); err != nil {
		return snap, exit.Refused(err)
	}
	return snap, nil
}

func (remote Remote) writeRequest(ctx context.Context, old record, r rules.Request) error {
	if err := remote.Mailbox.replace(ctx, old, r); err != nil && !errors.Is(err, bucket.ErrConflict) {
		return exit.NotNow(err).WithHintf("run this command again, " +
			"which follows the restore if the request has arrived after all")
	}
	return nil
}

var errWrongIdentity = errors.New("--identity cannot decrypt the snapshot")

// fileKeyOf returns the key of one snapshot.
func (remote Remote) fileKeyOf(ctx context.Context, choice backup.Choice) ([]byte, error) {
	header, err := choice.Source().Header(ctx)
	if err != nil {
		return nil, err
	}
	fileKey, err := age.DecryptHeader(header, remote.Identities...)
	if err != nil {
		return nil, exit.Refused(fmt.Errorf("%w %s: %w", errWrongIdentity, choice.Name, err))
	}
	return fileKey, nil
}

// precautions returns what only the operator can make sure of.
func (remote Remote) precautions(s backup.Choice, life rules.Life) []string {
	const isRight = "This is the right snapshot: "
	all := []string{"The old hosts are destroyed. One that is only stopped, or cut off from the bucket, can run a second cluster"}
	if life.Heartbeat.IsReplica {
		all = append(all, "The replication into this bucket is off, and no host starts with the token's original URL: it would not find the restored cluster")
	}

	if remote.AsIs {
		all = append(all, "No Patroni uses this cluster. With --as-is, Patroni's keys are restored as they were, "+
			"so Patroni can promote a stale replica and lose committed rows")
	}

	areOriginsKnown := s.Origin != 0 && life.Heartbeat.Origin != 0
	if areOriginsKnown && s.Origin != life.Heartbeat.Origin {
		all = append(all, isRight+"it is from a cluster with another token")
	}

	for _, warning := range s.Warnings {
		all = append(all, isRight+warning)
	}

	return all
}

// Withdraw ends the request that is under way, or replaces one that cannot be verified. It returns a text that says so.
func (remote Remote) Withdraw(ctx context.Context) (string, error) {
	r, life, err := remote.Mailbox.read(ctx)
	if err != nil {
		return "", exit.NotNow(err)
	}

	next := r.Ended(rules.Withdrawn, "an operator passed --withdraw")
	switch {
	case rules.MayHaveData(r.Record, life):
		if err := remote.confirmDestroyed(ctx, r); err != nil {
			return "", err
		}
	case !r.IsOpen():
		return "no restore is under way", nil
	}

	if r.Invalid != "" {
		next.Nonce = rand.Text() // gives the object a new ETag
	}

	if err := remote.Mailbox.replace(ctx, r, next); err != nil {
		return "", exit.NotNow(err).WithHintf("run this command again")
	}

	remote.Mailbox.discardRebuilt(ctx, r.Snapshot)
	return "the request is withdrawn", nil
}

// confirmDestroyed returns nil if the operator states that no host with restored data is left.
func (remote Remote) confirmDestroyed(ctx context.Context, r record) error {
	const risk = "If it ever starts etcd again, another restore results in two clusters.\n"
	if r.Invalid != "" {
		return remote.Consent(ctx, output.Paragraphs("The request cannot be verified, so any host of the group may have restored data. "+risk),
			"Were all hosts replaced since it was written?")
	}

	offers, err := remote.Mailbox.Offers(ctx, rules.OfferTTL)
	if err != nil {
		return exit.NotNow(err)
	}

	if slices.ContainsFunc(offers, func(o rules.Offer) bool { return o.Nonce == r.Nonce }) {
		text := fmt.Sprintf("host %q has committed the restore, and was running within the last %s", r.Host.Name, rules.OfferTTL)
		return exit.NotNow(errors.New(text)).WithHint(advice.Text(withdrawHint))
	}

	return remote.Consent(ctx, output.Paragraphs(fmt.Sprintf("Host %q may have the data of the restored cluster %s. ", r.Host.Name, r.Cluster)+risk),
		"Is that host destroyed, with its disk?")
}
