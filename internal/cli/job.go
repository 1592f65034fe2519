package cli

import (
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restore"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/joiner"
)

// job returns this command line as a job, without any password. A job is the record of a command that has begun to
// change this host, and has not finished. If the command is interrupted, other commands name it from that record.
func (in *input) job(command string) statedir.Job {
	args := withoutPassword(in.args[1:])
	if at := slices.Index(args, command); at >= 0 { // global flags may precede it
		args = slices.Delete(args, at, at+1)
	}

	dir, _ := os.Getwd() // without it, only absolute paths work
	return statedir.Job{Args: append([]string{command}, args...), Dir: dir}
}

// withoutPassword returns a copy of the arguments in which --user has only the name.
func withoutPassword(args []string) []string {
	args = slices.Clone(args)
	for i, arg := range args {
		flag, _, _ := strings.Cut(arg, "=")
		followsFlag := i > 0 && isFlag(args[i-1], "user")
		if isFlag(flag, "user") || followsFlag {
			args[i], _, _ = strings.Cut(arg, ":")
		}
	}
	return args
}

// restoreJob is like job, for restore. It replaces --at, --timeline and the argument by the data that they have
// selected, so that a repetition restores the same data even if newer snapshots exist by then.
func (in *input) restoreJob(c *cli.Command, r restore.Opened) statedir.Job {
	job := in.job(c.Name)
	tokens, _ := tokenize(c.Root(), job.Args)

	job.Args = []string{c.Name}
	for _, t := range tokens {
		choosesData := t.flag == "" || t.flag == "at" || t.flag == "timeline"
		if !choosesData {
			job.Args = append(job.Args, t.words...)
		}
	}

	flags, file := r.ChosenData()
	job.Args = slices.Concat(job.Args, flags, []string{file})
	return job
}

// ownHost returns the facts about this host with which status and doctor explain a missing quorum. It returns the zero
// value if the host has no configuration and the flags name a cluster, which may have nothing to do with this host.
func (a *app) ownHost(h *host.Host) risk.OwnHost {
	// Flags that allow a bootstrap describe this host's own cluster.
	namesAnyCluster := a.in.options.Given.Source && !h.Settings().Policy.WhenEmpty
	if a.loader.hostConfig == nil && namesAnyCluster {
		return risk.OwnHost{}
	}
	return risk.ReadOwnHost(h.Settings(), a.loader.host())
}

// explainByJob names the unfinished command that may have left this host's settings incomplete.
func (a *app) explainByJob(err error) error {
	return risk.OwnHost{Job: statedir.JobFileOf(a.in.hostRoot).Read()}.Explain(err, "", joiner.Observation{})
}
