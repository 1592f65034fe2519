package rolloutexec

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// Result is the output of a command that runs rolling operations. docs/reference/json.md documents it.
type Result struct {
	Command  string    `json:"command"`
	DryRun   bool      `json:"dry_run"`
	Complete bool      `json:"complete"`
	Error    *string   `json:"error"`
	Orders   []Outcome `json:"orders"`
	// HostWarnings are what the hosts' checks have found.
	HostWarnings []string `json:"host_warnings,omitempty"`
	// Patroni is set if an old version of Patroni must be paused.
	Patroni *PatroniSteps `json:"patroni,omitempty"`
	// PatroniWarnings say what else an old version of Patroni needs.
	PatroniWarnings []advice.Warning `json:"patroni_warnings,omitempty"`
}

// Outcome is the result of one task. The hosts are listed in the sequence in which they acted.
type Outcome struct {
	Task  rollout.Task  `json:"task"`
	Hosts []HostOutcome `json:"hosts"`

	addresses screen.Addresses
}

// HostOutcome is the last known state of a host.
type HostOutcome struct {
	ID    joiner.ID        `json:"id"`
	Name  string           `json:"name"`
	State rollout.State    `json:"state"`
	Text  string           `json:"text"`
	Took  *joiner.Duration `json:"took"` // the duration of its step

	isLeader, isDown, hasPermit bool
}

// The states that no host reports.
const (
	Planned rollout.State = "planned" // in a dry run
	Skipped rollout.State = "skipped" // see rollout.Coordinator.Skips
)

func (op *operation) outcome() Outcome {
	members := rollout.Sequence(op.status)
	startOf := func(m joiner.Member) time.Time { return cmp.Or(op.stepBegan[m.ID], op.polledAt.Add(time.Hour)) }
	slices.SortStableFunc(members, func(a, b joiner.Member) int { return startOf(a).Compare(startOf(b)) })

	active, isActive := op.rule.ActiveMember()
	out := Outcome{Task: op.rule.Order.Task}
	for _, m := range members {
		r := op.rule.Report(m.ID)
		h := HostOutcome{ID: m.ID, Name: m.Name, State: cmp.Or(r.State, rollout.NoReport), Text: r.Why}
		out.addresses = out.addresses.With(m.Name, m.PeerURLs)
		h.isLeader = m.ID == op.status.Cluster.Leader
		h.isDown = rollout.IsDown(op.status, m)
		h.hasPermit = isActive && m.ID == active.ID
		if op.rule.Skips(m.ID) {
			h.State = Skipped
		}
		if began, had := op.stepBegan[m.ID]; had && r.State == rollout.Done {
			h.Took = new(joiner.Duration(op.stepEnded[m.ID].Sub(began)).Round())
		}
		out.Hosts = append(out.Hosts, h)
	}

	return out
}

// InProgress returns the cluster's running operation. It returns nil if there is none, or if this host cannot find out.
func InProgress(ctx context.Context, log *logrus.Logger, store etcdapi.Store, own settings.Settings, s joiner.Status) *rollout.Progress {
	if !own.CanSign() || !s.Quorum {
		return nil
	}

	values, _ := readValues(ctx, store)
	progress, err := rollout.ProgressIn(own.RequiredKeys(), s.Cluster.ID, values)
	if err != nil {
		log.Warnf("the rolling operation in the key %s is ignored on this host, because %v", rollout.CurrentKey, err)
	}
	return progress
}

// readValues returns the stored Order and reports, by key name.
func readValues(ctx context.Context, store etcdapi.Store) (map[string][]byte, error) {
	keys, err := store.List(ctx, rollout.Prefix)
	values := map[string][]byte{}
	for _, k := range keys {
		values[k.Name] = k.Value
	}
	return values, err
}
