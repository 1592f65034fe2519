package tokenstate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// ExplainAbsence adds to the result of host.StatusExit what the token's bucket says about a cluster of which no member
// answers: that it has not been bootstrapped, is unreachable from here, or is down.
func ExplainAbsence(ctx context.Context, token *tokenstore.Source, p joiner.Policy, o joiner.Observation, result error) error {
	noMemberAnswers := len(o.Clusters)+len(o.Views) == 0 && exit.Code(result) == joiner.ExitNotNow
	lacksSecret := slices.ContainsFunc(o.Failures, func(f joiner.Failure) bool { return f.Secret != "" }) // the result explains that
	if token == nil || !noMemberAnswers || lacksSecret {
		return result
	}
	why := joiner.WhyNot(p, o)
	if why.Reason != joiner.ClusterUnreachable {
		return result
	}
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	state, err := token.Read(ctx)
	text, hint := state.ExplainAbsence()
	if err != nil || text == "" {
		return result
	}
	if state.Phase() != buckettoken.Registering && o.Contacts > 0 {
		text = fmt.Sprintf("%s; %s", text, why.Text)
	}
	return exit.NotNow(errors.New(logging.WithHint(text, hint)))
}
