package leave

import (
	"errors"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// WithShutdown extends the refusal of the last voter by the steps that end its cluster, unless those are nil.
func WithShutdown(err error, shutdown advice.Advice) error {
	refusal, isRefusal := errors.AsType[*exit.Error](err)
	if !isRefusal || shutdown == nil {
		return err
	}

	return refusal.WithHint(shutdown).WithForm(advice.Form{
		Verdict: "This host cannot leave, because it is the last voter",
		Effect:  "Nothing was changed. Without this host, clients have no etcd.",
		Steps:   shutdown.Clauses(),
	})
}
