package host

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/state/healthlog"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/joiner"
)

// HealthHistory is the health history of this host's member.
type HealthHistory struct {
	Settings     *settings.Settings
	LogFile      string // see FindLogFile
	Store        func(cluster joiner.ID) etcdapi.Store
	HealthSample func(context.Context, joiner.Member) (etcdapi.HealthSample, error)
	Log          *logrus.Logger
}

// RecordSample takes a health sample of this host's member, and adds it to the history that doctor reads. A failure is
// only a warning, because no other work depends on the history.
func (h HealthHistory) RecordSample(ctx context.Context, o joiner.Observation) {
	if h.dir() == "" {
		return
	}
	uploadErr, err := h.dir().Record(ctx, h.sampleSource(o))
	if err != nil {
		h.Log.Warnf("doctor will have a gap in its history: %v", err)
	}
	if uploadErr != nil { // this host's etcd user may not be allowed to write the shared history
		h.Log.Debugf("the list of incidents in the cluster is not current: %v", uploadErr)
	}
}

// Annotate annotates the history, so that doctor knows that the coming restart or leader change is planned.
func (h HealthHistory) Annotate(o joiner.Observation, action incident.Cause) {
	if h.dir() == "" {
		return
	}
	if err := h.dir().Annotate(h.sampleSource(o), action); err != nil {
		h.Log.Debugf("doctor may mistake this %s for an incident: %v", action, err)
	}
}

// Read returns the history that is stored on this host and in the cluster. It changes nothing, and may run
// concurrently with other reads.
func (h HealthHistory) Read(ctx context.Context, o joiner.Observation) healthlog.History {
	return h.dir().Read(ctx, h.sampleSource(o))
}

func (h HealthHistory) dir() healthlog.Dir {
	return healthlog.Dir(statedir.SamplesDir(h.Settings.HistoryDir))
}

func (h HealthHistory) sampleSource(o joiner.Observation) healthlog.Source {
	src := healthlog.Source{Disk: o.Disk, Policy: h.Settings.Policy, Timeout: ElectionTimeout(h.Settings.EtcdConf), LogFile: h.LogFile, HealthSample: h.HealthSample}
	s, _ := joiner.StatusOf(src.Policy, o)
	if s.Data == joiner.OwnForeign {
		return src
	}

	if s.Data == joiner.OwnCopy { // the history of the original member does not belong to this host
		src.Disk = joiner.Disk{State: joiner.DiskFresh}
	}

	src.Cluster = s.Cluster
	if s.Quorum && s.Cluster.API == "v3" {
		src.Store = h.Store(s.Cluster.ID)
	}

	return src
}

// FindLogFile finds the file to which etcd logs, if it does not log to the journal. It must be called before Landlock
// confines this process, because the open files of other processes are not visible afterwards.
func FindLogFile(s settings.Settings) (path string) {
	if path = LogFileOf(s.EtcdConf); path == "" && s.Policy.Unit == "" {
		path, _ = os.Readlink(fmt.Sprintf("/proc/%d/fd/2", datadir.Process(s.Policy.DataDir)))
	}
	return path
}

// LogFileOf returns the file that etcd's settings name for its log, or "".
func LogFileOf(etcd etcdconf.Config) string {
	outputs := strings.Split(etcd.Get("log-outputs"), ",")
	if i := slices.IndexFunc(outputs, filepath.IsAbs); i >= 0 {
		return outputs[i]
	}
	return ""
}

// ElectionTimeout returns the election timeout of this host's etcd.
func ElectionTimeout(etcd etcdconf.Config) time.Duration {
	if ms, err := strconv.ParseUint(etcd.Get("election-timeout"), 0, 31); err == nil && ms > 0 {
		return time.Duration(ms) * time.Millisecond
	}
	return incident.DefaultTimeout
}
