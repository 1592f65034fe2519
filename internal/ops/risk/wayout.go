package risk

import (
	"errors"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// OwnHost is what this host's own files say about its troubles. A command reads it before it enters its sandbox.
type OwnHost struct {
	Job statedir.Job
	// IfWiped offers a restore and a fresh start. It is nil unless this host has been a member.
	IfWiped advice.Advice
}

// ReadOwnHost reads the records below a root directory.
func ReadOwnHost(s settings.Settings, root string) OwnHost {
	return OwnHost{Job: statedir.JobFileOf(root).Read(), IfWiped: waysOut(s, s.PeersFile().Read())}
}

// waysOut leaves the choice to the operator, because only a person can know that no other disk is left.
func waysOut(s settings.Settings, peers statedir.Peers) advice.Advice {
	unit := s.Policy.Unit
	if peers.Cluster == 0 || unit == "" || s.Policy.Group {
		return nil
	}

	restore := advice.Of("if all hosts have lost their data, restore the latest snapshot on one of them: "+
		"`systemctl stop %[1]s && elastic-etcd restore --yes %[2]s && systemctl start %[1]s`", unit, s.Backup.Directory()).
		If(advice.DataLost)

	var fresh advice.Advice
	switch {
	case s.Sources.HasToken:
		return advice.Of("%s; or, to start with an empty cluster, give all hosts a new token", restore)
	case len(s.Sources.Listed) == 0 || !s.CanSign():
		fresh = advice.Of("`elastic-etcd detach --new --yes && systemctl start --no-block %s`", unit)
	default:
		fresh = advice.Of("`systemctl stop %s && rm -f %s && elastic-etcd setup --new --no-block --hosts LIST`",
			unit, advice.Args(datadir.FounderFiles(s.Policy.DataDir)...))
	}
	return advice.Of("%s; or, to start with an empty cluster, run on each host: %s", restore, fresh.On(advice.EachHost).If(advice.FreshStart))
}

// Explain improves the error of a command that has found no quorum. It keeps the exit status.
func (own OwnHost) Explain(err error, unit string, o joiner.Observation) error {
	failed, isClassified := errors.AsType[*exit.Error](err)
	if !isClassified || failed.Err == nil || failed.Code == exit.CodeFragile {
		return err
	}

	if jobs := slices.Concat(OfJob(own.Job, unit), OfRecovery(o.Disk)); len(jobs) > 0 {
		return exit.With(failed.Code, fmt.Errorf("%s; %w", jobs[0].Text, failed.Err)).WithHint(jobs[0].Advice())
	}

	isEmpty := o.Disk.State == joiner.DiskFresh && !joiner.MayBeMember(joiner.Policy{}, o)
	hasNoAnswer := len(o.Views) == 0 && failed.Code == joiner.ExitNotNow
	if isEmpty && hasNoAnswer && own.IfWiped != nil {
		return failed.WithHintf("this host has lost its data, and joins once the other members run; %s", own.IfWiped)
	}
	return err
}
