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

// RecordVitals takes a reading of this host's member, for doctor. It only warns of a failure: no other work
// depends on the memory.
func (h *Host) RecordVitals(ctx context.Context, o joiner.Observation) {
	if h.memory() == "" {
		return
	}
	unshared, err := h.memory().Record(ctx, h.vitalsSource(o))
	if err != nil {
		h.Reporter.Log.Warnf("doctor will have a gap in its memory: %v", err)
	}
	if unshared != nil { // this host's user may have no right to the list
		h.Reporter.Log.Debugf("the list of incidents in the cluster is not current: %v", unshared)
	}
}

// MarkVitals tells doctor that the restart or the change of the leader that follows is wanted.
func (h *Host) MarkVitals(did incident.Cause) {
	if h.memory() == "" {
		return
	}
	if err := h.memory().Mark(h.vitalsSource(h.Last), did); err != nil {
		h.Reporter.Log.Debugf("doctor may take this %s for an incident: %v", did, err)
	}
}

// Recall returns what this host and the cluster remember. It changes nothing, and may run beside other reads.
func (h *Host) Recall(ctx context.Context, o joiner.Observation) healthlog.Recollection {
	return h.memory().Recall(ctx, h.vitalsSource(o))
}

// FindLogFile finds the file to which etcd logs, if it does not log to the journal. It must be called before
// Landlock confines this process, which then cannot see the open files of others.
func (h *Host) FindLogFile() {
	outputs := strings.Split(h.Settings.EtcdConf.Get("log-outputs"), ",")
	if i := slices.IndexFunc(outputs, filepath.IsAbs); i >= 0 {
		h.logFile = outputs[i]
	} else if h.Settings.Policy.Unit == "" {
		h.logFile, _ = os.Readlink(fmt.Sprintf("/proc/%d/fd/2", datadir.Process(h.Settings.Policy.DataDir)))
	}
}

// ElectionTimeout returns that of this host's etcd.
func (h *Host) ElectionTimeout() time.Duration {
	if ms, err := strconv.ParseUint(h.Settings.EtcdConf.Get("election-timeout"), 0, 31); err == nil && ms > 0 {
		return time.Duration(ms) * time.Millisecond
	}
	return incident.DefaultTimeout
}

func (h *Host) memory() healthlog.Memory {
	return healthlog.Memory(statedir.VitalsDir(h.Settings.HistoryDir))
}

func (h *Host) vitalsSource(o joiner.Observation) healthlog.Source {
	src := healthlog.Source{Disk: o.Disk, Policy: h.Settings.Policy, Timeout: h.ElectionTimeout(), LogFile: h.logFile, Vitals: h.API.Vitals}
	s, _ := joiner.StatusOf(src.Policy, o)
	if s.Data == joiner.OwnForeign {
		return src
	}
	if s.Data == joiner.OwnCopy { // the history of the original is not that of this host
		src.Disk = joiner.Disk{State: joiner.DiskFresh}
	}
	src.Cluster = s.Cluster
	if s.Quorum && s.Cluster.API == "v3" {
		src.Store = h.API.Store(s.Cluster.ID)
	}
	return src
}
