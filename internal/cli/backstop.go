package cli

import (
	"context"
	"strings"

	"github.com/sttts/elastic-etcd/internal/command/apply"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/joiner"
)

// backstopUnit reports whether the command line is that of the backstop, and returns the unit of etcd that it names.
func backstopUnit(args []string) (unit string, isBackstop bool) {
	if len(args) != 2 {
		return "", false
	}
	return strings.CutPrefix(args[1], hookstate.BackstopFlag)
}

// runBackstop checks a start before the flag library reads any variable, because a mistake in one must not keep a
// member with data down. It returns only the statuses that its drop-in takes for an answer, and not for a crash.
func (a *app) runBackstop(ctx context.Context, unit string) int {
	isUndecided, failure := apply.Backstop{Unit: unit, Env: a.in.env, Stderr: a.term.stderr}.Check(ctx)
	if failure != nil {
		a.reportFailure(failure)
		return failure.Code
	}
	if !isUndecided {
		return joiner.ExitDone
	}

	// Nothing has decided this start, so the backstop does, by running apply.
	a.in.args, a.in.isBackstop = []string{a.in.args[0], "apply", "--unit=" + unit}, true
	switch code := a.runCommand(ctx); code {
	case joiner.ExitDone, joiner.ExitNotNow:
		return code
	}
	return joiner.ExitNeedsHuman
}
