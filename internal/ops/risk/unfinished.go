package risk

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// An interrupted command of this host explains most other symptoms, and the advice for those could undo its work. So it
// comes before them.

// OfJob returns the risk of a command that has begun to change this host, and has not finished.
func OfJob(job statedir.Job, unit string) []Risk {
	if job.Command() == "" {
		return nil
	}

	line := advice.Of("`elastic-etcd %s`", advice.Args(job.Args...))
	if job.Command() == "restore" {
		line = advice.Of("`%s && systemctl start %s`", advice.Shell(line.String()), cmp.Or(unit, "etcd"))
	}
	if job.Dir != "" {
		line = advice.Of("`cd %s && %s`", job.Dir, advice.Shell(line.String()))
	}
	return unfinishedOnHost(job.Command(), line)
}

// OfRecovery returns the risk of a recovery that this host's data records as unfinished.
func OfRecovery(d joiner.Disk) []Risk {
	if d.IsCollected() && !d.Running {
		return aboutCluster(Unfinished, Now, "etcd waits for a recovery, because recover collect has read this host's data",
			d.HowToEndRecovery())
	}
	if d.Recovery == nil {
		return nil
	}

	lost := format.Join(d.Recovery.Barred, ",", joiner.ID.String)
	return unfinishedOnHost("recover", advice.Of("`elastic-etcd recover --lost=%s`", lost))
}

func unfinishedOnHost(command string, line advice.Advice) []Risk {
	return aboutCluster(Unfinished, Now, "the command "+command+" has not finished on this host",
		advice.Of("unless it is still running, complete it: %s", line))
}

// ReadInterrupted returns the task of a rolling operation that can be resumed and has no coordinator, or the zero value.
func ReadInterrupted(ctx context.Context, h *host.Host, s joiner.Status) rollout.Task {
	if !h.Settings().CanSign() || !s.Quorum || !host.CanUseKeys(s.Cluster) {
		return rollout.Task{}
	}

	keys, _ := h.Store(s.Cluster.ID).List(ctx, rollout.Prefix) // an unknown fact causes no risk
	var u rollout.Unfinished
	for _, k := range keys {
		switch {
		// The current operation is attached to the lease of its coordinator, which is therefore still running.
		case k.Name == rollout.CurrentKey && k.Lease != 0:
			return rollout.Task{}
		case k.Name == rollout.UnfinishedKey:
			u = rollout.VerifyUnfinished(h.Settings().RequiredKeys(), k.Value)
		}
	}

	if !u.IsResumedBy(u.Task, s.Cluster, time.Now()) {
		return rollout.Task{}
	}
	return u.Task
}

// OfRollout returns the risk of an interrupted rolling operation. The command is built from the fields of its task.
func OfRollout(task rollout.Task, stored clusterconf.Record) []Risk {
	var name string
	var args []string
	switch task.Verb {
	case rollout.Restart:
		name = "restart --all"
		if task.IfChanged {
			args = append(args, "--if-changed")
		}
		if task.IgnoreLostEndpoints {
			args = append(args, "--ignore-lost-endpoints")
		}
	case rollout.Upgrade:
		name = "upgrade"
		args = []string{"--to=" + cmp.Or(task.Goal, task.Version)}
	case rollout.Prefer, rollout.Drop, rollout.Retire, rollout.Remove:
		name = "secret rotate"
	case rollout.ApplySettings:
		name, args = commandFor(task, stored)
	}

	if name == "" {
		return nil
	}
	if task.Outage && !strings.HasPrefix(name, "config") { // config asks for that consent
		args = append(args, "--yes")
	}

	return aboutCluster(Unfinished, Soon, "the command "+name+" has not finished on all hosts",
		advice.Of("to complete it, run: `elastic-etcd %s`", advice.Args(append(strings.Fields(name), args...)...)).On(advice.AnyMember))
}

// commandFor returns the command that leads from the stored settings to those of the task. The name is empty if the
// task would change nothing, as after a rollback, or if the stored settings have changed since it began.
func commandFor(task rollout.Task, stored clusterconf.Record) (name string, args []string) {
	values, err := clusterconf.ParseText(task.Settings)
	if err != nil || task.Generation != stored.Generation {
		return "", nil
	}

	replaced := clusterconf.ParseReplaced(task.Replaced)
	for _, setting := range values.Names() {
		replacesAnew := replaced[setting] != "" && replaced[setting] != stored.Replaced[setting]
		isChanged := values[setting] != stored.Values[setting] || replacesAnew
		if isChanged && setting != clusterconf.BucketCredentials {
			args = append(args, setting.Flag()+"="+values[setting])
		}
	}
	if len(args) > 0 {
		return "config set", args
	}

	for _, setting := range stored.Values.Names() {
		if values[setting] == "" {
			args = append(args, setting.Flag())
		}
	}
	for inherited := range strings.FieldsSeq(task.Unset) {
		args = append(args, clusterconf.Name(inherited).Flag())
	}
	if len(args) > 0 {
		return "config unset", slices.Compact(slices.Sorted(slices.Values(args)))
	}
	return "", nil
}

func unfinished(f Facts) []Risk {
	if f.hasFirstAid(Unfinished) {
		return nil
	}
	return asTroubles(slices.Concat(OfJob(f.Job, f.Unit), OfRecovery(f.Disk)))
}

// unfinishedRollout follows the troubles of the members, because a rolling operation needs all of them healthy, and no alarm.
func unfinishedRollout(f Facts) []Risk {
	return asTroubles(OfRollout(f.Interrupted, f.Settings.Record))
}

func asTroubles(jobs []Risk) []Risk {
	for i, job := range jobs {
		jobs[i].Verdict = advice.Text(job.Text).Capitalized().String()
		jobs[i].Hides = []Code{RestartDue, SettingsDiffer, TimeoutsDiffer}
		if job.Urgency == Now { // it has stopped this host's etcd
			jobs[i].Hides = append(jobs[i].Hides, NoQuorum)
		}
	}
	return jobs
}
