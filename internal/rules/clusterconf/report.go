package clusterconf

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

// Source says where a host's value comes from.
type Source string

// The sources.
const (
	FromDefault Source = "default"
	FromSetup   Source = "setup" // the default that setup writes into the host's configuration, which yields to the cluster
	FromCluster Source = "cluster"
	FromHost    Source = "host"      // the host's own value, which overrides the cluster's
	FromMembers Source = "inherited" // see Inheritance
)

// isChosenOnHost reports whether an operator has set the value on this host, or on those from which it has inherited.
func (s Source) isChosenOnHost() bool { return s == FromHost || s == FromMembers }

// HostValue is the value that a host uses or, if etcd reads it, will use at the next start.
type HostValue struct {
	Value  string `json:"value"`
	Source Source `json:"source"`
	Place  string `json:"place,omitempty"` // of the host's own line, such as FILE:LINE
	// AwaitsRestart means that the running etcd has another value.
	AwaitsRestart bool `json:"awaits_restart,omitempty"`
	// CanYield means that the host's line is in etcd's own files, and that elastic-etcd can override it: see Replaced.
	CanYield bool `json:"can_yield,omitempty"`
	// Replaces is such a line that has yielded. It has no value if there is none.
	Replaces Line `json:"replaces,omitzero"`
}

// Line is a host's own line for a setting.
type Line struct {
	Value string `json:"value"`
	Place string `json:"place"`
}

// Report is what a member's host publishes about its settings.
type Report struct {
	Cluster joiner.ID `json:"cluster"`
	Member  joiner.ID `json:"member"`
	// Generation and Confirmed are those of the host's Copy. Members are the members that the host has seen with that copy.
	Generation uint64      `json:"generation,omitempty"`
	Confirmed  bool        `json:"confirmed,omitempty"`
	Members    []joiner.ID `json:"members,omitempty"`
	// Started identifies the etcd to which AwaitsRestart refers: see Process. It is zero if the host does not know with which
	// settings its etcd has started.
	Started int64 `json:"started,omitempty"`
	// Settings lacks those that have their default.
	Settings map[Name]HostValue `json:"settings"`
	// Unshared names the host's variables that the cluster cannot hold, so that a new host learns what it lacks.
	Unshared []Name `json:"unshared,omitempty"`
	// Serving is nil if it is unknown.
	Serving *Serving `json:"serving,omitempty"`
	// Inherited names all of the host's Inheritance, including what its own configuration overrides.
	Inherited []Name `json:"inherited,omitempty"`
	// Replaces is always true. Only 964ff4a9 reads it, and notes no replaced value without it.
	Replaces bool `json:"replaces,omitempty"`
	// WhenEmpty is joiner.Policy.WhenEmpty. It is all that a host reads whose release does not know Bootstraps.
	WhenEmpty bool `json:"bootstrap_when_empty,omitempty"`
	// Bootstraps says whether the host's own settings let it bootstrap a cluster from a list, with any of the flags for
	// that. If a report lacks it, only WhenEmpty tells.
	Bootstraps *bool `json:"bootstraps,omitempty"`
	// HasHook means that etcd's unit runs apply, so a reinstalled host may have only the settings in that unit.
	HasHook bool `json:"hook,omitempty"`
}

// ReportKey returns the key of a member's report.
func ReportKey(member joiner.ID) string { return ReportPrefix + member.String() }

// Sign returns the signed form that is stored in etcd.
func (r Report) Sign(keys signed.Keys) []byte {
	return signed.SignJSON(keys, records.HostSettings.Kind, r)
}

// VerifyReports returns the valid reports among the values of keys in etcd. One signature is enough, so that they stay
// valid during a rotation. cluster is zero for a snapshot whose cluster is unknown.
func VerifyReports(keys signed.Keys, cluster joiner.ID, stored map[string][]byte) map[joiner.ID]Report {
	reports := map[joiner.ID]Report{}
	for key, value := range stored {
		r, err := records.Verify[Report](keys, records.HostSettings, value)
		if err == nil && r.Cluster == cmp.Or(cluster, r.Cluster) && key == ReportKey(r.Member) {
			reports[r.Member] = r
		}
	}
	return reports
}

// OtherSecrets returns the IDs of the secrets that a stored report claims to be signed with, if none of them is among the
// keys. That claim cannot be verified.
func OtherSecrets(keys signed.Keys, stored []byte) []string {
	_, err := signed.Verify(keys, records.HostSettings.Kind, stored)
	unsigned, isReport := errors.AsType[*signed.SignatureError](err)
	if !isReport || slices.ContainsFunc(unsigned.Signers, func(id string) bool { return keys[id] != nil }) {
		return nil
	}
	return unsigned.Signers
}

// Of returns the host's value of a setting.
func (r Report) Of(name Name) HostValue {
	v := r.Settings[name]
	v.Value = cmp.Or(v.Value, Values{}.orDefault(name))
	v.Source = cmp.Or(v.Source, FromDefault)
	return v
}

// KeepsAllRevisions reports whether the host's etcd never compacts. 0, 0h and 0s all mean that.
func (r Report) KeepsAllRevisions() bool {
	return !strings.ContainsAny(r.Of(CompactionRetention).Value, "123456789")
}

// MayBootstrap reports whether the host is known to have a setting that lets it bootstrap a cluster from a list.
func (r Report) MayBootstrap() bool {
	if r.Bootstraps == nil {
		return r.WhenEmpty
	}
	return *r.Bootstraps
}

// needsOwnLine reports whether the host has this value, and would not find its backups without it after a
// reinstallation.
func (r Report) needsOwnLine(name Name, value string) bool {
	return (name == Bucket || name == Recipient) && r.MayBootstrap() && r.Of(name).Value == value
}

// AwaitingRestart returns the settings in which the host's running etcd differs from its next start, sorted.
func (r Report) AwaitingRestart() []Name {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.Settings)), func(name Name) bool { return !r.Settings[name].AwaitsRestart })
}
