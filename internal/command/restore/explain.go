package restore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// ExplainRestore replaces the result of status if no member answers because the group waits for a restore, or is in the
// middle of one.
func ExplainRestore(ctx context.Context, s settings.Settings, o joiner.Observation, result error) error {
	mailbox, err := OpenMailbox(s)
	noMemberAnswers := len(o.Clusters)+len(o.Views) == 0 && exit.Code(result) == joiner.ExitNotNow
	if err != nil || !noMemberAnswers {
		return result
	}
	text := mailbox.Describe(ctx)
	if text == "" {
		return result
	}
	hint := fmt.Sprintf("on the machine that has the private key of the snapshots, run: "+
		"elastic-etcd restore --remote --identity etcd-backup.key --secret-file %s --discovery %s",
		format.ShellWord(s.SecretFile), format.ShellWord(s.Sources.Bootstrap.Bucket.Location().String()))
	return exit.NotNow(errors.New(text)).WithHint(hint)
}

// Describe says that the group waits for a restore, or that one is under way. Otherwise it returns "", also if the bucket
// does not answer in time.
func (m *Mailbox) Describe(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	r, life, err := m.read(ctx)
	if err != nil || life.Sign() != "" {
		return ""
	}
	if r.IsOpen() {
		return fmt.Sprintf("the restore of the snapshot %q was requested on host %q, and has not finished", r.Snapshot.Name, r.Host.Name)
	}
	offers, _ := m.Offers(ctx, remoterestore.OfferTTL)
	if len(offers) == 0 {
		return ""
	}
	return fmt.Sprintf("the group waits for a restore: no member is running, and %s no data", format.Count(len(offers), "new host has", "new hosts have"))
}
