package setup

import (
	"maps"

	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// resumeJob takes over the choices of an interrupted run. They cannot be made again, because the configuration file of
// that run makes a new host look like one that is already set up.
func (r *run) resumeJob() {
	r.choices = statedir.JobFileOf(r.root).Read().Setup
	if r.file.Earlier == "" {
		r.choices = statedir.SetupChoices{IsFirst: true}
	}
}

// job returns the record of this run. Its flags name the installed secret, because the given one may be a pipe.
func (r *run) job() statedir.Job {
	flags := maps.Clone(r.Flags)
	for flag, value := range map[string]string{"daily-snapshot": r.DailySnapshot, "inherit": r.Inherit} {
		if value != "" {
			flags[flag] = value
		}
	}
	for flag, isSet := range map[string]bool{"new": r.New, "no-block": r.NoBlock, "no-start": r.NoStart, "open-firewall": r.OpenFirewall} {
		if isSet {
			flags[flag] = "true"
		}
	}

	return statedir.Job{Args: append([]string{command}, flags.Args()...), Setup: r.choices}
}

func (r *run) finishJob() error {
	if r.DryRun {
		return nil
	}
	if err := statedir.JobFileOf(r.root).Finish(command); err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}
