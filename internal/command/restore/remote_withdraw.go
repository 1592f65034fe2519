package restore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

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
		return "", exit.NotNow(err).WithHint("run this command again")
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
		return exit.NotNow(errors.New(text)).WithHint(withdrawHint)
	}
	return c.Consent(ctx, fmt.Sprintf("Host %q may have the data of the restored cluster %s. ", r.Host.Name, r.Cluster)+risk,
		"Is that host destroyed, with its disk?")
}
