package status

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// expiryWarnings returns a warning for each member that answers although its certificate has expired. Only a pipe needs
// them: its table shows just that the member answers, which it does at its peer port.
func expiryWarnings(s joiner.Status, failures []joiner.Failure, hasSecret bool) (warnings []advice.Warning) {
	expired := risk.ExpiredMembers(s, failures)
	for _, m := range s.Cluster.Members {
		if m.Health.Reached != "" && slices.Contains(expired, m.ID) {
			form := render.ExpiryForm(s, []joiner.Member{m}, hasSecret)
			warnings = append(warnings, advice.Warning{Text: form.Verdict + ". " + form.Effect, Hint: form.Steps[0]})
		}
	}
	return warnings
}

// bucketErrors returns the error of each member's host that has reported that it cannot read the bucket of the
// snapshots. It ignores the members that are not healthy (see Status.IsHealthy), whose reports may be outdated.
func bucketErrors(s joiner.Status, f snapcatalog.BackupFacts) map[joiner.ID]string {
	failures := map[joiner.ID]string{}
	for _, m := range s.Cluster.Members {
		if r := f.Hosts[m.ID]; r.Kind == snapcatalog.ToBucket && r.Error != "" && s.IsHealthy(m) {
			failures[m.ID] = r.Error
		}
	}
	return failures
}

// isOnScreen reports whether a warning would repeat what the screen says about a fault.
func isOnScreen(r risk.Risk, s joiner.Status, bucketErrors map[joiner.ID]string) bool {
	switch r.Code {
	case risk.BackupUnreadable, risk.FrequentStopped, risk.UploadFails:
		return len(r.Members) == 1 && bucketErrors[r.Members[0].ID] != ""
	case risk.MemberDown:
		return s.Quorum && s.Unmounted != nil && len(r.Members) == 0
	}
	return false
}
