package doctor

import (
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Timer is the systemd timer that runs maintain.
const Timer = "elastic-etcd-maintain.timer"

// Host has what the report needs in order to explain how to record a history on this host.
type Host struct {
	HistoryDir   string // the value of --history-dir
	IsRoot       bool
	IsConfigured bool // the host has a configuration file, which only root can use
	// HasTimer reports that the timer of maintain is installed and would use the same settings as this command. TimerRuns
	// reports that it is active.
	HasTimer, TimerRuns bool
	// MaintainCommand is the command line of maintain with these settings.
	MaintainCommand string
}

// History describes how much of the past a report covers.
type History struct {
	// Since and Last are the times of this host's first and last sample. They are zero if there are no samples.
	Since, Last time.Time
	// Recording reports that the last sample is recent.
	Recording bool
	// Shared reports that the shared history, which all hosts write to etcd, could be read.
	Shared bool
	// Gaps describe what the history does not cover. Remedy says how to record a history on this host.
	Gaps   []string
	Remedy advice.Advice
}

// staleAfter is the age of the last sample at which the timer must have missed several runs.
const staleAfter = 5 * time.Minute

func historyOf(f Facts) History {
	s := f.Present.Status
	m := History{Since: f.Present.Past.Since, Last: f.Present.Past.Last, Shared: s.Quorum && s.Cluster.API == "v3" && f.Present.Past.ListErr == nil}
	m.Recording = !m.Last.IsZero() && f.Present.Now.Sub(m.Last) < staleAfter
	gap := func(text string, args ...any) { m.Gaps = append(m.Gaps, fmt.Sprintf(text, args...)) }
	switch {
	case s.Slow:
		gap("This report shows only the history of this host, because etcd has not answered in time.")
	case !s.Quorum:
		gap("There is no quorum, so this report shows only the history of this host. " +
			"The other hosts upload theirs once the quorum is back, so run doctor again a minute or two after that.")
	case f.Present.Past.ListErr != nil:
		gap("This report shows only the history of this host, because the shared history in etcd could not be read: %s.", format.OneLine(f.Present.Past.ListErr))
	case !m.Shared:
		gap("This report shows only the history of this host, because hosts cannot share their history on etcd 2.")
	}

	if from := f.Journal.ReadFrom; !from.IsZero() {
		gap("etcd's journal is too long, so only systemd's lines were read before %s. To see more, pass that time as --until.",
			formatTime(from, f.Present.Now))
	}

	isMember := f.Present.Disk.MemberID != 0 || s.Self != 0
	historyNeedsRoot := f.Host.IsConfigured && f.Host.needsOwnDir()
	switch {
	case !isMember:
		gap("No member is known on this machine, so it has no local history. " +
			"A member's history is recorded only while elastic-etcd maintain runs regularly on its host.")
	case f.Present.Past.OwnErr != nil:
		gap("The history of this host could not be read: %s.", format.OneLine(f.Present.Past.OwnErr))
	case f.Present.Disk.Unread != "" && f.Host.IsRoot:
		gap("The history of this host is not shown, because its data directory is unknown.")
		m.Remedy = advice.Of("Pass the same --data-dir as to elastic-etcd maintain.")
	case f.Present.Disk.Unread != "" || historyNeedsRoot:
		gap("This user cannot read the history of this host.")
		m.Remedy = advice.Of("Run this as root.")
	case m.Last.IsZero():
		gap("This host has no history, so past problems of its member are unknown.")
		m.Remedy = f.Host.remedy()
	case !m.Recording:
		gap("The history of this host ends at %s.", formatTime(m.Last, f.Present.Now))
		m.Remedy = f.Host.remedy()
	}

	if m.Since.After(f.Since) {
		// This gap must be the last one, because narrowedToHistory removes it by its position.
		gap("The history of this host begins at %s.", formatTime(m.Since, f.Present.Now))
	}

	return m
}

// covers reports whether the history includes the samples of all members for the minute before t.
func (h History) covers(t time.Time) bool {
	beginsBefore := !h.Since.IsZero() && h.Since.Before(t.Add(-time.Minute))
	endsAfter := h.Recording || h.Last.After(t)
	return h.Shared && beginsBefore && endsAfter
}

// needsOwnDir reports whether this user has to pass a --history-dir. That is so if the user is not root and the flag
// has its default, because only root records a history in the default directory.
func (h Host) needsOwnDir() bool { return !h.IsRoot && h.HistoryDir == statedir.DefaultHistoryDir }

func (h Host) remedy() advice.Advice {
	switch {
	case h.HistoryDir == statedir.NoHistory || h.HistoryDir == "":
		return advice.Of("To record a history, remove --history-dir or ELASTIC_ETCD_HISTORY_DIR from the settings.")
	case h.TimerRuns:
		return advice.Of("The timer should take a sample every minute. If this message persists, check its log: " +
			"`journalctl -u elastic-etcd-maintain.service`")
	case h.HasTimer:
		return advice.Of("To record a history, run this on each host: `systemctl enable --now %s`", Timer).On(advice.EachHost)
	case h.needsOwnDir():
		return advice.Of("To record a history, run this command every minute on each host, "+
			"and pass the same --history-dir to doctor: `%s --history-dir ~/.local/state/elastic-etcd`",
			advice.Shell(h.MaintainCommand)).On(advice.EachHost)
	}
	return advice.Of("To record a history, run this every minute on each host, for example from cron: `%s`",
		advice.Shell(h.MaintainCommand)).On(advice.EachHost)
}
