package maintain

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/atomicfile"
	"github.com/sttts/elastic-etcd/internal/decisionlog"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/joiner"
)

// The values of --hashes.
const (
	HashesDaily = "daily"
	HashesNow   = "now"
	HashesNo    = "no"
)

// CheckHashes rejects an unknown value of --hashes.
func CheckHashes(when string) error {
	if when != HashesDaily && when != HashesNow && when != HashesNo {
		return exit.Usagef("--hashes=%s is not daily, now or no", when).About("hashes")
	}
	return nil
}

// ComparisonDir returns where a host remembers its comparisons, or "" if it keeps no history.
func ComparisonDir(historyDir string) string {
	if dir := decisionlog.Dir(historyDir); dir != "" {
		return filepath.Join(dir, "hashes")
	}
	return ""
}

func comparisonFile(dir string, cluster joiner.ID) string {
	return filepath.Join(dir, cluster.String()+".json")
}

// LastComparison returns what dir has about a cluster. A record that cannot be read counts as none:
// the next run compares again.
func LastComparison(dir string, cluster joiner.ID) (c Comparison) {
	if dir == "" {
		return c
	}
	if b, err := boundedfile.Read(comparisonFile(dir, cluster)); err != nil || json.Unmarshal(b, &c) != nil {
		return Comparison{}
	}
	return c
}

func (c Comparison) save(dir string, cluster joiner.ID) error {
	if dir == "" {
		return nil
	}
	b, err := json.Marshal(c)
	if err == nil {
		_, err = atomicfile.Write(comparisonFile(dir, cluster), append(b, '\n'), 0o644)
	}
	if err != nil {
		return exit.WriteFailed(fmt.Errorf("record the comparison: %w", err))
	}
	return nil
}

// compareHashes fails in every run for as long as a difference stands, so that the unit stays failed.
func compareHashes(ctx context.Context, r *Run) error {
	h, forced := r.Host, r.Hashes == HashesNow
	dir := ComparisonDir(h.Settings.HistoryDir)
	if r.Hashes == HashesNo || dir == "" && !forced { // without a record, it would be due every minute
		return nil
	}
	o, err := r.look()
	if err != nil && forced {
		return exit.Refused(err)
	}
	s, _ := joiner.StatusOf(h.Settings.Policy, o)
	last := LastComparison(dir, cmp.Or(o.Disk.ClusterID, s.Cluster.ID))
	switch unreached := host.StatusExit(h.Settings.Policy, o, s, func(joiner.Status) error { return nil }); {
	case unreached != nil && forced:
		return cmp.Or(last.failure(), unreached)
	case unreached != nil, s.Cluster.API == "v2", s.Voters < 2 && len(last.Differing) == 0:
	case !forced && (s.Self == 0 || !last.due(time.Now())):
	case r.DryRun:
		r.Did("compare the hashes of the members")
	default:
		return r.compareNow(ctx, dir, s.Cluster.ID, last)
	}
	return last.failure()
}

func (r *Run) compareNow(ctx context.Context, dir string, cluster joiner.ID, last Comparison) error {
	last.Tried = time.Now().UTC()
	copies, err := r.steadyCopies(ctx, cluster)
	if err != nil {
		return cmp.Or(last.failure(), last.save(dir, cluster), error(exit.NotNow(err)))
	}
	for _, c := range copies.Of {
		if c.Err != nil {
			r.Host.Reporter.Log.Infof("member %s tells no hash, and is left out: %v", c.Member, c.Err)
		}
	}
	next := last.after(copies, last.Tried)
	if err := errors.Join(next.failure(), next.save(dir, cluster)); err != nil {
		return err
	}
	if !next.Compared.Equal(next.Tried) {
		return exit.NotNow(fmt.Errorf("fewer than two members tell a hash of revision %d", copies.Revision))
	}
	_, compared := judge(copies, next.Tried)
	r.Did("compare the hashes of %d of %d members at revision %d: they are equal", len(compared), len(copies.Members), copies.Revision)
	return nil
}

// steadyCopies asks a second time unless all hashes are equal. A member that is still deleting after
// a compaction can have another hash for a moment.
func (r *Run) steadyCopies(ctx context.Context, cluster joiner.ID) (etcdapi.Copies, error) {
	copies, err := r.Host.API.Copies(ctx, cluster)
	c, compared := judge(copies, time.Time{})
	if err != nil || len(c.Differing) == 0 && len(compared) > 1 {
		return copies, err
	}
	if !pause.For(ctx, 2*time.Second) {
		return copies, ctx.Err()
	}
	return r.Host.API.Copies(ctx, cluster)
}

// failure returns nil if no difference stands.
func (c Comparison) failure() error {
	if len(c.Differing) == 0 {
		return nil
	}
	members := c.Suspects()
	found := fmt.Sprintf("at revision %d (%s)", c.Revision, c.Compared.Format(time.RFC3339))
	const again = "then run: elastic-etcd maintain --hashes=now"
	if c.Tied {
		return exit.Refused(fmt.Errorf("the data of %s differs %s, and no majority tells which is right: compare their keys, replace the wrong member, %s", namesOf(members), found, again))
	}
	return exit.Refused(fmt.Errorf("the data of %s differs from that of the others %s: replace that member (elastic-etcd leave on its host), %s", namesOf(members), found, again))
}
