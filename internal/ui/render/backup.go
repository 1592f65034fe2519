package render

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// BackupText says how old a backup is, and where it is.
func BackupText(b snapcatalog.Backup, now time.Time) string {
	where := backupWhere(b)
	switch {
	case !b.Newest.IsZero():
		return fmt.Sprintf("the newest snapshot %s is %s old", where, RoughAge(now.Sub(b.Newest)))
	case b.Error != "":
		return fmt.Sprintf("%s cannot be read%s: %s", BackupPlace(b.Kind, b.Place), EffectIfUnreadable(b.Kind), b.Error)
	case b.Place == "":
		return fmt.Sprintf("no host is configured with the cluster's %s any more", b.Kind)
	}
	return "no snapshot of the current data " + where
}

func backupWhere(b snapcatalog.Backup) string {
	if b.Kind == snapcatalog.ToProgram {
		return "passed to " + BackupPlace(b.Kind, b.Place)
	}
	return "in " + BackupPlace(b.Kind, b.Place)
}

// EffectIfUnreadable continues a sentence which says that a destination cannot be read.
func EffectIfUnreadable(kind snapcatalog.DestinationKind) string {
	if kind != snapcatalog.ToBucket {
		return ""
	}
	return " (a host with this error saves no frequent snapshots, not even on its disk)"
}

// BackupPlace names a destination.
func BackupPlace(kind snapcatalog.DestinationKind, place string) string {
	if place == "" {
		return "the " + string(kind)
	}
	return fmt.Sprintf("the %s %s", kind, place)
}

// RoughAge names a duration in minutes, hours or days.
func RoughAge(age time.Duration) string {
	switch {
	case age < time.Minute:
		return "less than a minute"
	case age < 2*time.Hour:
		return format.Count(int(age/time.Minute), "minute", "minutes")
	case age < 3*day:
		return fmt.Sprintf("%d hours", age/time.Hour)
	}
	return fmt.Sprintf("%d days", age/day)
}

const (
	asReported = " (as a host has reported)"
)

func whyNoWindow(b snapcatalog.Backup) advice.Advice {
	if b.TimersOwner != "" {
		return advice.Of("because the timers of this host work for %s", format.Printable(b.TimersOwner))
	}
	if b.LacksTimers && b.LacksSecret {
		return advice.Of("because this host lacks the timers for snapshots and maintenance; to add them, follow `elastic-etcd adopt --all`")
	}
	if b.LacksTimers {
		return advice.Of("because this host lacks the timers for snapshots and maintenance; to add them, run: " +
			"`elastic-etcd adopt --all --yes`")
	}
	return advice.Of("because frequent snapshots are off on this host; " +
		"set ELASTIC_ETCD_SNAPSHOT_EVERY=auto in /etc/elastic-etcd/elastic-etcd.conf, and run: " +
		"`systemctl daemon-reload`")
}

// zonedTime prints a time in the zone in which --at reads it.
func zonedTime(t, now time.Time) string { return t.In(now.Location()).Format(format.ZonedTime) }

// windowFlaws continues a sentence about the restore window.
func windowFlaws(b snapcatalog.Backup, now time.Time) (text string) {
	if !b.Window.LastGap.IsZero() {
		text += ", with gaps until " + zonedTime(b.Window.LastGap, now)
	}
	if b.Window.Shrunk {
		text += "; it has shrunk"
	}
	if !b.FormerFrom.IsZero() {
		text += "; with the former secret or key, it begins at " + zonedTime(b.FormerFrom, now)
	}

	switch {
	case b.Pause != "" && b.OthersSave:
		text += "; other hosts are saving, but this one is not: " + format.Printable(b.Pause)
	case b.Pause != "":
		text += "; saving has paused: " + format.Printable(b.Pause)
	}
	return text
}

// period prints times as --at reads them.
func period(w snapring.Window, now time.Time) string {
	return fmt.Sprintf("from %s to %s", w.From.In(now.Location()).Format(time.DateTime), zonedTime(w.Until, now))
}

func earlierText(e snapcatalog.EarlierWindow, now time.Time) string {
	flaws := windowFlaws(snapcatalog.Backup{Window: snapring.Window{LastGap: e.LastGap}}, now)
	return fmt.Sprintf("%s%s (timeline %s)", period(e.Window, now), flaws, e.Timeline)
}

// RestoredUsersText says how a full restore would change the users, or is "".
func RestoredUsersText(u snapcatalog.RestoredUsers, now time.Time) string {
	switch {
	case u.From.IsZero():
		return ""
	case u.LosesAuth:
		return "auth would be off after a full restore, which takes the users and roles of " + zonedTime(u.From, now)
	}
	return "a full restore would bring the older users and roles of " + zonedTime(u.From, now)
}

type earlierJSON struct {
	Timeline snapcatalog.TimelineID `json:"timeline"`
	From     time.Time              `json:"from"`
	Until    time.Time              `json:"until"`
}

type olderUsersJSON struct {
	From      time.Time `json:"from"`
	LosesAuth bool      `json:"loses_auth"`
}

type windowJSON struct {
	From    time.Time  `json:"from"`
	Until   *time.Time `json:"until"`
	LastGap *time.Time `json:"last_gap"`
	Shrunk  bool       `json:"shrunk"`
	// FormerFrom is the start with a former secret or private key.
	FormerFrom time.Time `json:"from_with_former_secret,omitzero"`
}

type backupJSON struct {
	Kind    snapcatalog.DestinationKind `json:"kind"`
	Place   *string                     `json:"place"`
	Newest  *time.Time                  `json:"newest"`
	Age     *int64                      `json:"age_seconds"`
	MaxAge  int64                       `json:"max_age_seconds"`
	Overdue bool                        `json:"overdue"`
	Direct  bool                        `json:"direct"`
	Error   *string                     `json:"error"`
	Pause   *string                     `json:"pause"`
	Window  *windowJSON                 `json:"window"`

	Earlier    []earlierJSON   `json:"earlier_windows,omitempty"`
	OlderUsers *olderUsersJSON `json:"older_users,omitempty"`
}

func newBackupJSON(b snapcatalog.Backup, now time.Time) *backupJSON {
	if b.Kind == "" {
		return nil
	}

	doc := &backupJSON{
		Kind:    b.Kind,
		Place:   format.OrNull(b.Place),
		MaxAge:  int64(snapcatalog.MaxBackupAge.Seconds()),
		Overdue: b.IsOverdue(now),
		Direct:  b.Direct,
		Error:   format.OrNull(b.Error),
		Pause:   format.OrNull(b.Pause),
	}
	if !b.Newest.IsZero() {
		age := max(0, int64(now.Sub(b.Newest).Seconds()))
		doc.Newest, doc.Age = &b.Newest, &age
	}

	if w := b.Window; !w.From.IsZero() {
		doc.Window = &windowJSON{From: w.From, Until: format.OrNull(w.Until), LastGap: format.OrNull(w.LastGap), Shrunk: w.Shrunk}
		doc.Window.FormerFrom = b.FormerFrom
	}

	for _, e := range b.Earlier {
		doc.Earlier = append(doc.Earlier, earlierJSON{e.Timeline, e.From, e.Until})
	}
	if !b.Users.From.IsZero() {
		doc.OlderUsers = &olderUsersJSON{b.Users.From, b.Users.LosesAuth}
	}

	return doc
}

// BackupMetrics returns a timestamp instead of an age, so that the backup ages even if the metrics are no longer written.
func BackupMetrics(cluster joiner.ID, b snapcatalog.Backup) []prometheus.Collector {
	if b.Kind == "" {
		return nil
	}
	labels := prometheus.Labels{"cluster_id": cluster.String()}
	return []prometheus.Collector{
		gauge("backup_timestamp_seconds", "Time of the newest snapshot at the cluster's destination. 0 if none is found.", labels, max(0, seconds(b.Newest))),
		gauge("backup_max_age_seconds", "Age above which that snapshot is too old.", labels, snapcatalog.MaxBackupAge.Seconds()),
		gauge("restore_window_start_timestamp_seconds", "Earliest time that the frequent snapshots can restore. 0 if there are none.", labels, max(0, seconds(b.Window.From))),
	}
}
