package setup

import (
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
)

// checkNoStart refuses settings with which a host that waits for a restore could found a cluster.
func (r *run) checkNoStart() error {
	if !r.NoStart {
		return nil
	}
	draft, err := r.draft(nil)
	if err != nil {
		return err
	}
	set := func(flag string) bool { return draft.Variables().Get(environ.OfFlag(flag)) != "" }
	if r.New || set("discovery") || set("discovery-token") {
		return exit.Usagef("--no-start prepares a restore, but with --new or a token this host could found an empty cluster at its next boot: give --hosts without --new")
	}
	return nil
}
