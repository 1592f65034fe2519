package upgrade

import (
	"errors"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestWaitIsReportedUntilItEnds(t *testing.T) {
	onHost(t, "two objections", 3, func(u *upgrading) {
		var reported []string
		u.Host.Reporter().OnStep = func(p joiner.Plan) { reported = append(reported, p.Text) }
		objections := []error{exit.NotNow(errors.New("no quorum")).WithHintf("start n2"), exit.NotNow(errors.New("no quorum")).
			WithHintf("start n3"), nil}
		u.must(u.run.await(u.Context(), func(joiner.Observation) error {
			next := objections[0]
			objections = objections[1:]
			return next
		}))
		if want := []string{"no quorum", ""}; !slices.Equal(reported, want) {
			u.Errorf("reported %q, want %q", reported, want)
		}
	})
}
