// Package guard protects the next start of etcd while restore, repair or recover moves its data aside, and after leave.
//
// An etcd that finds no data bootstraps an empty cluster, which accepts writes. If elastic-etcd decides the start, the
// records in the data directory prevent that. Any other unit is blocked with the drop-in of package startblock, on the
// disk and in the running systemd, before the first change. The block ends when the host gets a configuration, when new
// data is in place, or when the command gives up before it has changed anything.
package guard

import (
	"context"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/startblock"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// Guard is the guard of one command. The zero value guards nothing.
type Guard struct {
	unit    string
	blocker blocker
	log     *logrus.Logger

	isNeeded   bool
	wasBlocked bool // before this command, whose failure must not lift that block
	isPlaced   bool
}

type blocker interface {
	BlockStart(ctx context.Context) error
	UnblockStart(ctx context.Context) error
}

// Of returns the guard for a unit that uses the data directory of h. It changes nothing.
func Of(h *host.Host, t *etcdunit.Target) *Guard {
	g := &Guard{unit: t.Name, log: h.Log(), wasBlocked: t.IsBlocked()}
	g.blocker, g.isNeeded = confwrite.ThisHost(t), t.StartsWithoutDecision(h.Settings().HistoryDir)
	return g
}

// IsNeeded reports whether the unit starts etcd without elastic-etcd.
func (g *Guard) IsNeeded() bool { return g.isNeeded }

// Place must succeed before the command stops etcd or moves its data. If it fails, the host is as it was.
func (g *Guard) Place(ctx context.Context) error {
	if !g.IsNeeded() || g.isPlaced {
		return nil
	}
	if err := g.blocker.BlockStart(ctx); err != nil {
		return exit.Errorf("the data is unchanged, because %s cannot be kept from starting without it: %w", g.unit, err)
	}
	g.isPlaced = true
	return nil
}

// Withdraw undoes Place for a command that gives up, and has left the data as it was.
func (g *Guard) Withdraw(ctx context.Context) {
	if g.isPlaced && !g.wasBlocked {
		g.Lift(ctx)
	}
}

// Lift lets the unit start again, whoever has blocked it. It also works after an interruption.
func (g *Guard) Lift(ctx context.Context) {
	if !g.isPlaced && !g.wasBlocked {
		return
	}
	g.isPlaced, g.wasBlocked = false, false
	if err := g.blocker.UnblockStart(context.WithoutCancel(ctx)); err != nil {
		logrole.Warnf(g.log, "etcd's start is still blocked (%v): run `%s`", err, startblock.Lift(g.unit))
	}
}

// WarnOfBlock is for a command that ends without data for etcd, and without a configuration that could get any.
func (g *Guard) WarnOfBlock(next advice.Advice) {
	if g.isPlaced {
		logrole.Warn(g.log, advice.Warning{Text: g.unit + " is blocked, because it would start an empty cluster", Hint: next})
	}
}

// Before returns a decision that calls Place, and then each of the other functions, before it archives the data.
func (g *Guard) Before(decide host.Decision, others ...func(context.Context) error) host.Decision {
	return func(ctx context.Context, p joiner.Policy, w joiner.World) (joiner.Plan, error) {
		return decide(ctx, p, guardedWorld{w, append([]func(context.Context) error{g.Place}, others...)})
	}
}

type guardedWorld struct {
	joiner.World
	beforeArchive []func(context.Context) error
}

func (w guardedWorld) Do(ctx context.Context, plan joiner.Plan) error {
	if plan.Step == joiner.StepArchive {
		for _, prepare := range w.beforeArchive {
			if err := prepare(ctx); err != nil {
				return &joiner.Refusal{Err: err}
			}
		}
	}
	return w.World.Do(ctx, plan)
}
