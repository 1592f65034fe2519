package risk

// The settings of config set are stored in the cluster, and in a copy on each host. If all hosts are reinstalled, both
// are lost. With --bootstrap-when-empty, the hosts then wait for a restore only if their own settings name the bucket.

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// bucketFile sorts before the files of our examples and of the Ansible role, so that a bucket in those takes
// precedence.
const bucketFile = confwrite.DropInDir + "/10-bucket.conf"

// missingLines are the settings that a host needs in order to find its snapshots after a reinstallation.
type missingLines struct {
	bucket    string
	recipient string // "" if the host has its own; a bucket without one is a mistake in the configuration
	needsKeys bool   // the keys for the bucket come from the cluster too
	isForUnit bool
}

// bucketNotOnHost reports the hosts that would bootstrap beside their backups. Those that lack the same lines share
// a risk.
func bucketNotOnHost(f Facts) (all []Risk) {
	if !f.bootstrapsWhenEmpty() {
		return nil
	}

	reported := map[missingLines]bool{}
	for _, m := range f.Status.Cluster.Members {
		lines := f.missingLinesOf(m)
		if lines.bucket == "" || reported[lines] {
			continue
		}
		reported[lines] = true

		members := f.membersWhere(func(other joiner.Member) bool { return f.missingLinesOf(other) == lines })
		text := fmt.Sprintf("the bucket %s is not configured locally on %s: if all hosts are reinstalled without it, "+
			"--bootstrap-when-empty starts an empty cluster instead of waiting for a restore",
			lines.bucket, joinNames(members))
		all = append(all, Risk{BucketNotOnHost, Soon, members, text, lines.remedy()})
	}
	return all
}

// bootstrapsWhenEmpty needs only one host with the flag, because the report of an earlier release does not show it.
func (f Facts) bootstrapsWhenEmpty() bool {
	reports := slices.Collect(maps.Values(f.Settings.Reports))
	return len(f.FixedList) > 0 || slices.ContainsFunc(reports, func(r clusterconf.Report) bool { return r.WhenEmpty })
}

// missingLinesOf returns the zero value if a member's host has no bucket, has its own, or has not reported.
func (f Facts) missingLinesOf(m joiner.Member) missingLines {
	report := f.Settings.Reports[m.ID]
	unlessOwn := func(name clusterconf.Name) string {
		if v := report.Of(name); v.Source != clusterconf.FromHost {
			return v.Value
		}
		return ""
	}

	if !bucket.IsURL(unlessOwn(clusterconf.Bucket)) {
		return missingLines{}
	}
	return missingLines{
		bucket:    unlessOwn(clusterconf.Bucket),
		recipient: unlessOwn(clusterconf.Recipient),
		needsKeys: report.Of(clusterconf.BucketCredentials).Source == clusterconf.FromCluster,
		isForUnit: report.HasHook,
	}
}

func (l missingLines) remedy() Remedy {
	place := "the new file " + bucketFile + " (create its directory if necessary)"
	if l.isForUnit {
		place = "the section [Service] of the unit that runs elastic-etcd apply"
	}

	steps := Remedy{
		advice.Of("Add this to %s, on those hosts and in the image or user data that installs them:", place),
		l.line(clusterconf.Bucket, l.bucket),
	}
	if l.recipient != "" {
		steps = append(steps, l.line(clusterconf.Recipient, l.recipient))
	}
	if l.needsKeys {
		steps = append(steps, advice.Of("Also install the keys for the bucket as %s, with mode 600.",
			bucket.DefaultCredentialsFile))
	}
	return append(steps, advice.Of("Then run there: `systemctl daemon-reload`").On(advice.ThoseHosts))
}

func (l missingLines) line(name clusterconf.Name, value string) advice.Advice {
	if !l.isForUnit {
		return advice.Text(confwrite.Variable{Name: string(name), Value: value}.String())
	}

	// A unit has the escapes of C, and % begins a specifier.
	return advice.Text("Environment=" + strconv.Quote(string(name)+"="+strings.ReplaceAll(value, "%", "%%")))
}
