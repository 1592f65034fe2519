package doctor

import (
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Timer is the unit that runs maintain.
const Timer = "elastic-etcd-maintain.timer"

// Host says how this host would get a history.
type Host struct {
	HistoryDir string // the value of --history-dir
	Root       bool
	Configured bool // the host has a configuration, which is for root
	// Timer reports that the timer of maintain is installed, and would have the settings of this command.
	Timer, TimerRuns bool
	// Maintain is the command line of maintain with these settings.
	Maintain string
}

// History says how much of the past a report knows.
type History struct {
	// Since and Last are the times of this host's first and last sample. They are zero without any.
	Since, Last time.Time
	// Recording reports that the last sample is recent.
	Recording bool
	// Shared reports that the list in the cluster was read.
	Shared bool
	// Gaps say what the report cannot know, and Remedy how this host gets a history.
	Gaps   []string
	Remedy string
}

// staleAfter is the age of a sample at which the timer has missed several runs.
const staleAfter = 5 * time.Minute

func historyOf(f Facts) History {
	s := f.Present.Status
	m := History{Since: f.Past.Since, Last: f.Past.Last, Shared: s.Quorum && s.Cluster.API == "v3" && f.Past.ListErr == nil}
	m.Recording = !m.Last.IsZero() && f.Now.Sub(m.Last) < staleAfter
	gap := func(text string, args ...any) { m.Gaps = append(m.Gaps, fmt.Sprintf(text, args...)) }
	switch {
	case !s.Quorum:
		gap("Without a quorum, this is only the history of this host. The others share theirs once the quorum is back, so run doctor again a minute or two after that.")
	case f.Past.ListErr != nil:
		gap("This is only the history of this host, because the list in the cluster could not be read: %s.", format.OneLine(f.Past.ListErr))
	case !m.Shared:
		gap("This is only the history of this host, because etcd 2 keeps no list for it.")
	}

	isMember := f.Disk.MemberID != 0 || s.Self != 0
	switch {
	case !isMember:
		gap("No member is known on this machine, so it has no history of its own. Members have one only while elastic-etcd maintain runs on their hosts.")
	case f.Past.OwnErr != nil:
		gap("The history of this host could not be read: %s.", format.OneLine(f.Past.OwnErr))
	case f.Disk.Unread != "" && f.Host.Root:
		gap("The history of this host is left out, because its data dir is not known.")
		m.Remedy = "Give --data-dir, as for elastic-etcd maintain."
	case f.Disk.Unread != "" || (f.Host.Configured && f.Host.needsOwnDir()):
		gap("This user cannot read the history of this host.")
		m.Remedy = "Run this as root."
	case m.Last.IsZero():
		gap("This host has no history, so what has happened to its member is unknown.")
		m.Remedy = f.Host.remedy()
	case !m.Recording:
		gap("The history of this host ends at %s.", clock(m.Last, f.Now))
		m.Remedy = f.Host.remedy()
	}
	if m.Since.After(f.Since) {
		gap("The history of this host begins at %s.", clock(m.Since, f.Now))
	}
	return m
}

// covers reports whether all members' samples of the minute before a time are known.
func (h History) covers(t time.Time) bool {
	return h.Shared && !h.Since.IsZero() && h.Since.Before(t.Add(-time.Minute)) && (h.Recording || h.Last.After(t))
}

// needsOwnDir reports that this user keeps nothing in the default directory.
func (h Host) needsOwnDir() bool { return !h.Root && h.HistoryDir == statedir.DefaultHistoryDir }

func (h Host) remedy() string {
	switch {
	case h.HistoryDir == statedir.NoHistory || h.HistoryDir == "":
		return "To record a history, remove the setting of --history-dir, which is also the variable ELASTIC_ETCD_HISTORY_DIR."
	case h.TimerRuns:
		return "The timer takes a sample every minute. If this stays, see: journalctl -u elastic-etcd-maintain.service"
	case h.Timer:
		return "To record a history, run this on each host: systemctl enable --now " + Timer
	case h.needsOwnDir():
		return "To record a history, give doctor the same --history-dir as this, and run it every minute on each host: " + h.Maintain + " --history-dir ~/.local/state/elastic-etcd"
	}
	return "To record a history, run this every minute on each host, as from cron: " + h.Maintain
}
