package risk

// The settings of config set are stored in the cluster, and in a copy on each host. If all hosts are reinstalled, both
// are lost. Hosts whose settings allow a bootstrap from a list, with --new, --initial-cluster-state=new or
// --bootstrap-when-empty, then wait for a restore only if their own settings name the bucket.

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
	// replaces is the host's own line if that names another bucket, or none.
	replaces clusterconf.Line
	// isOldRelease means that the host's report does not show whether it may bootstrap.
	isOldRelease bool
}

// linesFor returns the lines that a host lacks for a bucket. It returns the zero value if the host's own settings name
// that bucket, or if url is none.
func linesFor(report clusterconf.Report, url string) missingLines {
	own := report.Of(clusterconf.Bucket)
	isOwn := own.Source == clusterconf.FromHost
	if !bucket.IsURL(url) || (isOwn && own.Value == url) {
		return missingLines{}
	}

	lines := missingLines{
		bucket:    url,
		needsKeys: report.Of(clusterconf.BucketCredentials).Source == clusterconf.FromCluster,
		isForUnit: report.HasHook,
	}
	if recipient := report.Of(clusterconf.Recipient); recipient.Source != clusterconf.FromHost {
		lines.recipient = recipient.Value
	}
	if isOwn {
		lines.replaces = clusterconf.Line{Value: own.Value, Place: own.Place}
	}
	return lines
}

// bucketNotOnHost reports the hosts that would bootstrap beside their backups.
func bucketNotOnHost(f Facts) []Risk {
	return f.risksOfMissingLines(func(m joiner.Member) missingLines {
		if !f.mayBootstrap(m) {
			return missingLines{}
		}
		report := f.Settings.Reports[m.ID]
		return linesFor(report, report.Of(clusterconf.Bucket).Value)
	})
}

// OfOwnBucket describes the risk BucketNotOnHost of the host with this report, and its remedy. It returns nil if the
// host does not have that risk.
func OfOwnBucket(own clusterconf.Report) advice.Advice {
	lines := linesFor(own, own.Of(clusterconf.Bucket).Value)
	if lines.bucket == "" || !own.MayBootstrap() {
		return nil
	}
	return advice.Of("%s. %s", lines.text("this host"), lines.remedy("this host").Joined())
}

// OfNewBucket returns the reasons to refuse a change that sets a bucket: the hosts that may bootstrap, and do not have
// that bucket in their own settings. That includes a host with another bucket, where it would look in vain once that
// is deleted.
func OfNewBucket(f Facts, change clusterconf.Change) []Risk {
	f = f.after(change, nil)
	return f.risksOfMissingLines(func(m joiner.Member) missingLines {
		report, hasReported := f.Settings.Reports[m.ID]
		lines := linesFor(report, change[clusterconf.Bucket])
		if lines.bucket == "" || f.mayBootstrap(m) {
			return lines
		}

		// A report without Bootstraps does not show a standing --new. A token excludes that, because all hosts share it.
		if hasReported && report.Bootstraps == nil && !f.UsesToken {
			lines.isOldRelease = true
			return lines
		}
		return missingLines{}
	})
}

// mayBootstrap reports whether a member's host may bootstrap after a reinstallation. If its report does not say, one
// other host that may is enough, because hosts usually share their settings.
func (f Facts) mayBootstrap(m joiner.Member) bool {
	if own := f.Settings.Reports[m.ID]; own.Bootstraps != nil {
		return own.MayBootstrap()
	}

	reports := slices.Collect(maps.Values(f.Settings.Reports))
	return len(f.FixedList.PeerURLs) > 0 || slices.ContainsFunc(reports, clusterconf.Report.MayBootstrap)
}

// risksOfMissingLines returns one risk for the hosts that lack the same lines.
func (f Facts) risksOfMissingLines(linesOf func(joiner.Member) missingLines) (all []Risk) {
	reported := map[missingLines]bool{}
	for _, m := range f.Status.Cluster.Members {
		lines := linesOf(m)
		if lines.bucket == "" || reported[lines] {
			continue
		}
		reported[lines] = true

		members := f.membersWhere(func(other joiner.Member) bool { return linesOf(other) == lines })
		remedy := append(lines.remedy("those hosts"),
			advice.Of("Then run there: `systemctl daemon-reload`").On(advice.ThoseHosts))
		all = append(all, aboutMembers(members, BucketNotOnHost, Soon, lines.text(joinNames(members)), remedy...)...)
	}
	return all
}

func (l missingLines) text(hosts string) string {
	const effect = "starts an empty cluster instead of waiting for a restore"
	text := fmt.Sprintf("the bucket %s is not configured locally on %s", l.bucket, hosts)
	if l.isOldRelease {
		return text + ", whose elastic-etcd is too old to report a --new in its settings: " +
			"if all hosts are reinstalled, such a flag " + effect + ". If there is none, it is enough to upgrade"
	}
	return text + ": if all hosts are reinstalled without it, their --new or --bootstrap-when-empty " + effect
}

// remedy says where to put the lines.
func (l missingLines) remedy(hosts string) (steps Remedy) {
	place := "the file " + bucketFile + " (create it and its directory if necessary)"
	if l.isForUnit {
		place = "the section [Service] of the unit that runs elastic-etcd apply"
	}

	where := "on " + hosts + " and in the image or user data of a reinstallation"
	if l.replaces.Value != "" {
		steps = Remedy{advice.Of("Remove the bucket %q from %s, %s.", l.replaces.Value, l.replaces.Place, where)}
	}

	steps = append(steps, advice.Of("Add this to %s, %s:", place, where), l.line(clusterconf.Bucket, l.bucket))
	if l.recipient != "" {
		steps = append(steps, l.line(clusterconf.Recipient, l.recipient))
	}
	if l.needsKeys {
		steps = append(steps, advice.Of("Also install the keys for the bucket as %s, with mode 600.",
			bucket.DefaultCredentialsFile))
	}
	return steps
}

func (l missingLines) line(name clusterconf.Name, value string) advice.Advice {
	if !l.isForUnit {
		return advice.Text(confwrite.Variable{Name: string(name), Value: value}.String())
	}

	// A unit has the escapes of C, and % begins a specifier.
	return advice.Text("Environment=" + strconv.Quote(string(name)+"="+strings.ReplaceAll(value, "%", "%%")))
}
