package setup

// A new host fetches the cluster's settings when it joins. So what setup says about them has to wait until etcd serves.

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// provisionalWarnings returns the warnings that the cluster's settings may make untrue, for a configuration that has passed
// checkUpload.
func provisionalWarnings(s settings.Settings) []string {
	warnings, _ := checkUpload(s.Bucket.Env)
	for _, f := range confload.CheckCompaction(&conffile.Config{}, s, joiner.Version{}) {
		warnings = append(warnings, f.Text)
	}
	return warnings
}

// beforeJoin returns the report without the statements that the cluster's settings may make untrue, because setup
// checks them again once etcd serves. If setup does not wait for that, it keeps the statements, and adds that they may
// not apply.
func (r Report) beforeJoin(s settings.Settings, waits bool) Report {
	const reservation = "does not apply if the cluster's settings, which this host fetches when it joins, provide for it"
	var warnings []advice.Advice
	for _, w := range r.Warnings {
		switch {
		case !slices.Contains(provisionalWarnings(s), w.String()):
			warnings = append(warnings, w)
		case !waits:
			warnings = append(warnings, advice.Of("%s (this %s)", w, reservation))
		}
	}

	r.Warnings = warnings
	if waits {
		r.uploads = ""
	} else if !s.Backup.Uploads() {
		r.uploads += " That " + reservation + "."
	}

	return r
}

// clusterFacts is what the cluster knows about the settings of its hosts.
type clusterFacts struct {
	status  joiner.Status
	history snapcatalog.BackupHistory
	reports map[joiner.ID]clusterconf.Report
}

// clusterTimeout is short, because status and doctor give most of the same warnings later.
const clusterTimeout = 5 * time.Second

// readCluster asks the cluster of this host's member. What it cannot read stays zero.
func readCluster(ctx context.Context, s settings.Settings) (f clusterFacts) {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	h, err := openQuietly(s)
	if err != nil {
		return f
	}
	defer h.Close()

	status, o, err := h.Observe(ctx)
	if err != nil {
		return f
	}

	f.status = status
	f.history, _ = backup.ReadHistory(ctx, h.Store(o.Disk.ClusterID))
	stored, _ := h.SettingsStore(f.status.Cluster).Read(ctx, s.Cluster.Copy)
	f.reports = stored.Reports
	return f
}

// warnings says what this host lacks, or has set differently, compared with the other hosts.
func (f clusterFacts) warnings(s settings.Settings) (all []string) {
	own := s.Report()
	reports := map[joiner.ID]clusterconf.Report{}
	maps.Copy(reports, f.reports)
	reports[f.status.Self] = own
	lost := lostBackupWarning(f.history, s.Backup)
	for _, d := range clusterconf.Disagreements(s.Cluster.Copy.Record, f.status.Cluster.Members, reports) {
		remedy := risk.RemedyOf(f.status, d).String()
		isAboutBackups := d.Names[0] == clusterconf.Recipient || d.Names[0] == clusterconf.Bucket
		if isAboutBackups && lost != "" {
			lost += ". Or set that once for all hosts. " + remedy
		} else {
			all = append(all, fmt.Sprintf("the hosts differ in their settings: %s. %s", d.Text, remedy))
		}
	}

	for _, name := range own.Lacks(reports) {
		switch {
		case name != clusterconf.BucketCredentials:
			all = append(all, fmt.Sprintf("other hosts set %s, which the cluster cannot share: if this host needs it too, add it to %s", name, confwrite.Path))
		case s.Backup.URL() != "":
			all = append(all, advice.Of("other hosts have their own keys for the bucket, and this host has none: "+
				"copy their %s, or run on one of them: `elastic-etcd config set --bucket-credentials %s`",
				bucket.DefaultCredentialsFile, bucket.DefaultCredentialsFile).String())
		}
	}

	return append(all, lost)
}

// takenFromCluster returns the settings for which this host uses the cluster's value.
func takenFromCluster(s settings.Settings) (names []string) {
	for _, name := range s.Cluster.Values.Names() {
		if s.HostValues[name].Source == clusterconf.FromCluster {
			names = append(names, string(name))
		}
	}
	return names
}

// afterJoin returns the lines that beforeJoin has left out, and the settings from the cluster.
func (r Report) afterJoin(s settings.Settings) output.Paragraphs {
	text := ""
	if len(r.ClusterSettings) > 0 {
		asFlag := func(name string) string { return clusterconf.Name(name).Flag() }
		text = "This host takes from the cluster's settings: " + format.Join(r.ClusterSettings, ", ", asFlag) + ".\n"
	}
	if inherited := s.Cluster.Inherited; !inherited.IsEmpty() && !r.hasAction(Inherit) {
		text += "This host has inherited from the members: " + strings.Join(inherited.Describe(), ", ") + ".\n"
	}
	isNews := r.uploads == "" || slices.Contains(r.ClusterSettings, string(clusterconf.Bucket))
	if r.hasAction(ScheduleSnapshots) && isNews {
		text += describeUploads(s.Bucket.Env) + "\n"
	}
	return output.Paragraphs(text)
}
