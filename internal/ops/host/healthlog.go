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

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/state/healthlog"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/joiner"
)

// RecordHealthSample takes a health sample of this host's member, and adds it to the history that doctor reads. A failure is
// only a warning, because no other work depends on the history.
func (h *Host) RecordHealthSample(ctx context.Context, o joiner.Observation) {
	if h.healthLog() == "" {
		return
	}
	uploadErr, err := h.healthLog().Record(ctx, h.sampleSource(o))
	if err != nil {
		h.Reporter.Log.Warnf("doctor will have a gap in its history: %v", err)
	}
	if uploadErr != nil { // this host's etcd user may not be allowed to write the list
		h.Reporter.Log.Debugf("the list of incidents in the cluster is not current: %v", uploadErr)
	}
}

// AnnotateHistory annotates the history, so that doctor knows that the coming restart or leader change is planned.
func (h *Host) AnnotateHistory(action incident.Cause) {
	if h.healthLog() == "" {
		return
	}
	if err := h.healthLog().Annotate(h.sampleSource(h.Last), action); err != nil {
		h.Reporter.Log.Debugf("doctor may mistake this %s for an incident: %v", action, err)
	}
}

// ReadHistory returns the history that is stored on this host and in the cluster. It changes nothing, and may run
// concurrently with other reads.
func (h *Host) ReadHistory(ctx context.Context, o joiner.Observation) healthlog.History {
	return h.healthLog().Read(ctx, h.sampleSource(o))
}

// FindLogFile finds the file to which etcd logs, if it does not log to the journal. It must be called before Landlock
// confines this process, because the open files of other processes are not visible afterwards.
func (h *Host) FindLogFile() {
	outputs := strings.Split(h.Settings.EtcdConf.Get("log-outputs"), ",")
	if i := slices.IndexFunc(outputs, filepath.IsAbs); i >= 0 {
		h.logFile = outputs[i]
	} else if h.Settings.Policy.Unit == "" {
		h.logFile, _ = os.Readlink(fmt.Sprintf("/proc/%d/fd/2", datadir.Process(h.Settings.Policy.DataDir)))
	}
}

// ElectionTimeout returns the election timeout of this host's etcd.
func (h *Host) ElectionTimeout() time.Duration {
	if ms, err := strconv.ParseUint(h.Settings.EtcdConf.Get("election-timeout"), 0, 31); err == nil && ms > 0 {
		return time.Duration(ms) * time.Millisecond
	}
	return incident.DefaultTimeout
}

func (h *Host) healthLog() healthlog.Dir {
	return healthlog.Dir(statedir.SamplesDir(h.Settings.HistoryDir))
}

func (h *Host) sampleSource(o joiner.Observation) healthlog.Source {
	src := healthlog.Source{Disk: o.Disk, Policy: h.Settings.Policy, Timeout: h.ElectionTimeout(), LogFile: h.logFile, Vitals: h.API.Vitals}
	s, _ := joiner.StatusOf(src.Policy, o)
	if s.Data == joiner.OwnForeign {
		return src
	}
	if s.Data == joiner.OwnCopy { // the history of the original member does not belong to this host
		src.Disk = joiner.Disk{State: joiner.DiskFresh}
	}
	src.Cluster = s.Cluster
	if s.Quorum && s.Cluster.API == "v3" {
		src.Store = h.API.Store(s.Cluster.ID)
	}
	return src
}
