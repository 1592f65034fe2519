package config

import (
	"context"
	"errors"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Warning is a risk that doctor would report after the change.
type Warning struct {
	Code    risk.Code    `json:"code"`
	Urgency risk.Urgency `json:"urgency"`
	Text    string       `json:"text"`
	Hint    string       `json:"hint"`

	remedy risk.Remedy // the steps of Hint
}

// gatherFacts runs once, before the trial starts, whose load would distort the round trips.
func (r *Run) gatherFacts(ctx context.Context, s joiner.Status) {
	r.facts = risk.Facts{Status: s}
	if r.Gather != nil {
		r.console().SetActivity("checking the cluster")
		r.facts = r.Gather(ctx, r.Host, s)
	}
}

// warnings returns the risks that the change adds.
func (r *Run) warnings(stored clusterconfstore.Contents) []Warning {
	all := []Warning{}
	for _, added := range risk.AddedBy(r.factsWith(stored), r.Change, r.valuesOfSetup()) {
		if added.Code == risk.BucketNotOnHost && r.Change.Has(clusterconf.Bucket) { // checkBucket refuses that
			continue
		}
		all = append(all, Warning{Code: added.Code, Urgency: added.Urgency, Text: added.Text, Hint: added.Remedy.String(), remedy: added.Remedy})
	}
	return all
}

func (r *Run) factsWith(stored clusterconfstore.Contents) risk.Facts {
	f := r.facts
	f.Settings = risk.NewSettingsFacts(r.before, f.Status.Cluster.Members, stored.Reports)
	return f
}

// checkBucket refuses a bucket that hosts would forget in a reinstallation, after which they would bootstrap an empty
// cluster.
func (r *Run) checkBucket(stored clusterconfstore.Contents) error {
	risks := risk.OfNewBucket(r.factsWith(stored), r.Change)
	if len(risks) == 0 {
		return nil
	}

	refusal := exit.Refused(errors.New("the bucket was not set, because the hosts would lose it with the cluster")).
		WithHintf("add the lines above to the hosts' own settings, and run this command again")
	for _, found := range risks { // each step on a line of its own, because some are to be copied into a file
		refusal.Details = append(refusal.Details, found.Text)
		for _, step := range found.Remedy {
			refusal.Details = append(refusal.Details, "  "+step.String())
		}
	}
	return refusal
}

// valuesOfSetup returns the values to which the hosts return after config unset. It assumes that they were set up like this
// one. Another machine can only tell that a secret which issues certificates usually comes from setup.
func (r *Run) valuesOfSetup() clusterconf.Values {
	seemsSetUp := r.Options.Outsider != "" && r.Host.Settings().IssuesCertificates()
	if r.HasAutoCompaction || seemsSetUp {
		return clusterconf.Values{clusterconf.CompactionRetention: conffile.SetupCompaction}
	}
	return nil
}
