package secretrotate

import (
	"context"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// Machine is what a Part needs of its host.
type Machine interface {
	// Own returns what the ports of this host's member show.
	Own(ctx context.Context) (rotation.Member, error)
	// Edit has the secret file changed by one who may write it.
	Edit(ctx context.Context, e Edit) error
	// Sign renews the certificates with the first of the secrets, if all members accept that.
	Sign(ctx context.Context, all secret.CAs) error
	CheckRestart(ctx context.Context) error
	Restart(ctx context.Context, outage bool) error
}

// Part is a host's part of the orders prefer and drop.
type Part struct {
	Machine Machine
	File    string
	// Dropped are the secrets that this host ignores.
	Dropped secret.Dropped
}

// work is what is left of a task on this host.
type work struct {
	edit   bool       // the file must change
	after  secret.CAs // what it has then
	member bool       // the member must sign anew, or restart
}

func (p Part) workOf(ctx context.Context, t rollout.Task) (w work, err error) {
	before, err := secret.ReadFile(p.File)
	if err != nil {
		return w, exit.Refused(err)
	}
	w.after, err = Edit{t.Verb, t.Secret}.result(before)
	if ignoredFirst := t.Verb == rollout.Drop && before[0].ID == t.Secret && p.Dropped.Has(before[0]); ignoredFirst {
		w.after, err = before, nil // the unit never removes the first secret, and a restart ends the trust in it
	}
	if err != nil {
		return w, exit.Refused(fmt.Errorf("%s: %w", p.File, err))
	}
	own, err := p.Machine.Own(ctx)
	if err != nil {
		return w, err
	}
	w.edit = w.after.String() != before.String()
	if t.Verb == rollout.Drop {
		w.member = slices.Contains(own.Trusts, t.Secret)
	} else { // a certificate of the operator's at the client port stays
		w.member = slices.ContainsFunc(own.Signs, func(id string) bool { return id != t.Secret && id != rotation.OwnCA })
	}
	return w, nil
}

// Check reports whether this host has something to do, and returns an error if it could not.
func (p Part) Check(ctx context.Context, t rollout.Task) (due bool, err error) {
	w, err := p.workOf(ctx, t)
	if err == nil && w.edit {
		err = p.byHand(t, p.Machine.Edit(ctx, Edit{check, t.Secret}))
	}
	if err == nil && w.member && t.Verb == rollout.Drop {
		err = p.Machine.CheckRestart(ctx)
	}
	return w.edit || w.member, err
}

// Do changes the file, and then the member.
func (p Part) Do(ctx context.Context, t rollout.Task) error {
	w, err := p.workOf(ctx, t)
	if err == nil && w.edit {
		err = p.byHand(t, p.edit(ctx, Edit{t.Verb, t.Secret}, w.after))
	}
	switch {
	case err != nil || !w.member:
		return err
	case t.Verb == rollout.Drop:
		return p.Machine.Restart(ctx, t.Outage)
	}
	return p.Machine.Sign(ctx, w.after)
}

func (p Part) edit(ctx context.Context, e Edit, want secret.CAs) error {
	if err := p.Machine.Edit(ctx, e); err != nil {
		return err
	}
	has, err := secret.ReadFile(p.File)
	if err == nil && has.String() != want.String() {
		return fmt.Errorf("the configuration of this host names a secret file other than %s, which is the one that maintain reads", p.File)
	}
	return err
}

// byHand adds the way around an edit that fails.
func (p Part) byHand(t rollout.Task, err error) error {
	if err == nil {
		return nil
	}
	change := "put the secret " + t.Secret + " first"
	if t.Verb == rollout.Drop {
		change = "remove the secret " + t.Secret
	}
	return exit.Refused(fmt.Errorf("its secret file cannot be changed (%w): on that host run elastic-etcd secret %s %s, or %s in the source from which the file is deployed; then run elastic-etcd secret rotate again", err, t.Verb, t.Secret, change))
}
