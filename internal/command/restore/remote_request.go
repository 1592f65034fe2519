package restore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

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
	if choice, err = c.Snapshots.Choose(ctx, c.Name, c.Query); err != nil {
		return choice, nil, err
	}
	header, err := choice.Source().Header(ctx)
	if err != nil {
		return choice, nil, err
	}
	if fileKey, err = age.DecryptHeader(header, c.Identities...); err != nil {
		return choice, nil, exit.Refused(fmt.Errorf("%w %s: %w", errWrongIdentity, choice.Name, err))
	}
	return choice, fileKey, nil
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
