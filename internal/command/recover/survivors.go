package recover

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/joiner"
)

// ErrNoDataDir means that Collect does not know where the data is.
var ErrNoDataDir = errors.New("this host has no configuration that names the data directory: " +
	"pass --data-dir=DIR or --unit=UNIT")

// Collect reads this host's data directory, and returns the description of it (a recovery.Survivor) from which recover
// plan chooses the newest data. It keeps the unit that uses this data from starting without a quorum, because the
// description has to stay true.
func Collect(ctx context.Context, o settings.Options, t *etcdunit.Target, isUnadopted bool, log *logrus.Logger,
) (s recovery.Survivor, err error) {
	if o, err = confload.Options(ctx, o, t.Current()); err != nil {
		return s, err
	}

	dataDir := o.DataDirOrDefault()
	if dataDir == "" {
		return s, exit.Usagef("%w", ErrNoDataDir)
	}

	if s, err = datadir.ReadSurvivor(dataDir, o.WALDir); err != nil {
		return s, err
	}

	if s.Etcd, err = confload.EtcdRelease(ctx, o, t.Current()); err != nil {
		log.Warnf("%s: %v", host.EtcdUnknown, err)
	}

	if ofUnit := t.Current().Etcd.Path("data-dir"); t.RunsApply() && (!o.Given.DataDir || fspath.IsSameFile(ofUnit, dataDir)) {
		keepOff(dataDir, s.Member, log)
	}

	s.Unadopted = isUnadopted
	return onThisHost(s, t.Name, o.Fleet.Group).Sealed(), nil
}

// keepOff does not fail, because a read-only or full disk may have the newest data, and no etcd could start on it.
func keepOff(dataDir string, member joiner.ID, log *logrus.Logger) {
	if datadir.ReadKeptOff(dataDir).HasLeft() {
		return
	}
	record := joiner.KeptOff{Time: time.Now().UTC().Truncate(time.Second), Collected: member}
	if err := datadir.KeepOff(dataDir, record); err != nil {
		log.Warnf("etcd must not start on this host until the recovery is done, but that cannot be recorded: %v", err)
	}
}

// onThisHost adds when and where the data was read.
func onThisHost(s recovery.Survivor, unit string, inGroup bool) recovery.Survivor {
	s.Taken = time.Now().UTC().Truncate(time.Second)
	s.Unit = unit
	s.Group = inGroup
	s.Host, _ = os.Hostname()
	if dir, err := filepath.Abs(s.DataDir); err == nil {
		s.DataDir = dir
	}
	return s
}

// WhyNoSurvivor turns an error from reading this host's data into a refusal that says what to do. The parameter unit
// names etcd's systemd unit, and is "" if that is unknown.
func WhyNoSurvivor(err error, unit string) recovery.Refusal {
	r := recovery.Refusal{Text: err.Error()}
	switch {
	case errors.Is(err, datadir.ErrRunning):
		r.Reason = recovery.EtcdRuns
		r = *r.WithHint(advice.Of("run `elastic-etcd status`: if the cluster has a quorum, no recovery is needed. "+
			"Otherwise, stop etcd first: `systemctl stop %s`", cmp.Or(unit, "etcd")))
	case errors.Is(err, datadir.ErrNoData):
		r.Reason = recovery.NoData
		r.Hint = "if the data is in another directory, or on another disk, add --data-dir=DIR"
	case errors.Is(err, os.ErrPermission):
		r.Reason = recovery.DataUnreadable
		r.Hint = "run this as root"
	default:
		r.Reason = recovery.DataUnreadable
		r.Hint = "keep this data, and look for the disks of the other members. If no disk is left, restore a snapshot"
	}

	return r
}

// ReadPlan reads a file written by "recover plan".
func ReadPlan(file string) (p recovery.Plan, err error) {
	b, err := boundedfile.Read(file)
	if err != nil {
		return p, exit.Usagef("%w", err)
	}
	if json.Unmarshal(b, &p) != nil || p.ID == "" {
		return p, exit.Usagef("%s was not written by elastic-etcd recover plan", file)
	}
	return p, nil
}

// ReadSurvivors reads files written by "recover collect". There must be at least one.
func ReadSurvivors(files []string) ([]recovery.Survivor, error) {
	if len(files) == 0 {
		return nil, exit.Usagef("pass the files that elastic-etcd recover collect wrote")
	}

	var all []recovery.Survivor
	for _, file := range files {
		b, err := boundedfile.Read(file)
		if err != nil {
			return nil, exit.Usagef("%w", err)
		}
		var s recovery.Survivor
		if err := json.Unmarshal(b, &s); err != nil || s.Format == 0 || s.Member == 0 {
			return nil, exit.Usagef("%s was not written by elastic-etcd recover collect", file)
		}
		all = append(all, s)
	}

	return all, nil
}
