package setup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// promoteUnit stands in for systemd. Starting the unit puts it into the state next.
type promoteUnit struct {
	state, next generator.State
	refusal     error
	starts      int
}

func (u *promoteUnit) State(context.Context, string) (generator.State, error) { return u.state, nil }

func (u *promoteUnit) StartPromotion(context.Context, string) error {
	u.starts++
	u.state = u.next
	return u.refusal
}

func TestOnlyAVoterSucceeds(t *testing.T) {
	const never = time.Hour
	full := generator.State{Active: "active", Status: "waiting (promote-full): cluster c1 is full, 3m left"}
	failed := generator.State{Active: "failed", Status: "refused: not a member"}
	for name, c := range map[string]struct {
		unit         promoteUnit
		votesAfter   time.Duration
		code, starts int
		says         string
	}{
		"a voter":            {promoteUnit{}, 0, 0, 0, ""},
		"a large snapshot":   {promoteUnit{state: generator.State{Active: "active"}}, 2 * time.Minute, 0, 0, ""},
		"nothing promotes":   {promoteUnit{}, time.Second, 0, 1, ""},
		"no free slot":       {promoteUnit{state: full}, never, 75, 0, "cluster c1 is full"},
		"systemd refuses":    {promoteUnit{refusal: errors.New("invalid status code")}, never, 75, 1, "invalid status code"},
		"the unit is masked": {promoteUnit{state: generator.State{Load: "masked"}}, never, 75, 0, "is masked"},
		"promote is refused": {promoteUnit{state: failed, next: failed}, never, 78, 1, "not a member"},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			w := Watch{Unit: etcdUnit, Out: io.Discard, IsVoter: func(context.Context) bool { return time.Since(began) >= c.votesAfter }}
			err := w.awaitVoter(t.Context(), &c.unit, began.Add(6*time.Minute))
			if exit.Code(err) != c.code || c.unit.starts != c.starts || !strings.Contains(fmt.Sprint(err), c.says) {
				t.Errorf("%s: exit code %d after %d starts: %v", name, exit.Code(err), c.unit.starts, err)
			}
		})
	}
}
