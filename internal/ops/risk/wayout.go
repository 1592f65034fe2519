package risk

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// OwnHost is what this host's own files say about its troubles. A command reads it before it enters its sandbox.
type OwnHost struct {
	Job statedir.Job
	// IfWiped offers a restore and a fresh start. It is nil unless this host has been a member.
	IfWiped advice.Advice

	settings settings.Settings
}

// ReadOwnHost reads the records below a root directory.
func ReadOwnHost(s settings.Settings, root string) OwnHost {
	own := OwnHost{Job: statedir.JobFileOf(root).Read(), settings: s}
	if peers := s.PeersFile().Read(); peers.Cluster != 0 {
		own.IfWiped = waysOut(s, readFormerMember(s, root, peers))
	}
	return own
}

// waysOut leaves the choice to the operator, because only a person can know that no other disk is left.
func waysOut(s settings.Settings, m formerMember) advice.Advice {
	if s.Policy.Unit == "" || s.Policy.Group {
		return nil
	}
	return advice.Of("%s; or, to start with an empty cluster, %s",
		restoreFrom(s.Backup.Directory(), s.Policy.Unit), freshStart(s, m))
}

func restoreFrom(place, unit string) advice.Advice {
	return advice.Of("if all hosts have lost their data, restore the latest snapshot on one of them: "+
		"`systemctl stop %[1]s && elastic-etcd restore --yes %[2]s && systemctl start %[1]s`", unit, place).
		If(advice.DataLost)
}

// waysOutOfPast is waysOut for a host with --bootstrap-when-empty. Its fresh start deletes no snapshot, and the hosts still
// have to prove to each other that they are empty.
func waysOutOfPast(s settings.Settings, past joiner.Past) advice.Advice {
	unit, dir := cmp.Or(s.Policy.Unit, generator.DefaultUnit), s.Backup.Directory()
	records := append(datadir.FounderFiles(s.Policy.DataDir), string(s.PeersFile()), string(s.Cluster.File))
	former := filepath.Join(dir, "former")

	fresh := advice.Of("`systemctl stop %[1]s && rm -f %[2]s && mkdir -p %[3]s && "+
		"find %[4]s -mindepth 1 -maxdepth 1 ! -name former -exec mv --backup=numbered -t %[3]s {} + && "+
		"sync && systemctl start --no-block %[1]s`",
		unit, advice.Args(filter.Drop(records, func(path string) bool { return path == "" })...), former, dir+"/")

	first := ""
	if past.Bucket != "" {
		first = "set ELASTIC_ETCD_SNAPSHOT_BUCKET to a prefix without snapshots, and "
	}

	return advice.Of("%s; or, to start with an empty cluster, %srun on each host: %s",
		restoreFrom(cmp.Or(past.Bucket, dir), unit), first, fresh.On(advice.EachHost).If(advice.FreshStart))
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
	ways := own.IfWiped
	hasPast := o.HasPast() || ways != nil
	if own.settings.Policy.WhenEmpty && hasPast {
		ways = waysOutOfPast(own.settings, o.Past)
	}

	awaitsBootstrap := isEmpty && hasNoAnswer && own.settings.Policy.WhenEmpty && ways == nil
	if n := len(o.Disk.Archives); n > 0 && ways != nil {
		ways = advice.Of("%s has its earlier data, which may be newer than any snapshot; %s", o.Disk.Archives[n-1], ways)
	}

	switch {
	case awaitsBootstrap: // the program at the peer ports is elastic-etcd, which offers its proof
		return exit.With(failed.Code, errors.New("this host has no data, and no member answers: "+
			"it bootstraps the cluster once all listed hosts have shown that they have none either")).
			WithHintf("to see which hosts it waits for, run: `systemctl status %s`", cmp.Or(unit, generator.DefaultUnit))
	case !isEmpty || !hasNoAnswer || ways == nil:
		return err
	case o.Past.Unread != "":
		return failed.WithHintf("this host does not bootstrap until it can see whether it has snapshots (%s); %s", o.Past.Unread, ways)
	}
	return failed.WithHintf("this host has lost its data, and joins once the other members run; %s", ways)
}
