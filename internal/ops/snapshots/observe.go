package snapshots

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/frequent"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/util/background"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Observer finds out how old the backup of a cluster is. It changes nothing.
type Observer struct {
	Settings settings.Settings
	Store    etcdapi.Store
	Timeout  time.Duration // for reading the destination
	// IsThorough also finds the windows of earlier timelines, and the part of a window that needs a former secret or key. That
	// takes more requests, which a timer can do without.
	IsThorough bool
}

// Observe returns the zero value if it cannot read the cluster's keys, because the timeline is then unknown.
func (o Observer) Observe(ctx context.Context, s joiner.Status) snapcatalog.BackupFacts {
	if !s.Quorum || s.Cluster.API == "v2" {
		return snapcatalog.BackupFacts{}
	}

	f, err := o.readCluster(ctx, s)
	if err != nil {
		return snapcatalog.BackupFacts{}
	}

	if s.Data != joiner.OwnMember {
		to := backup.Config{Bucket: o.Settings.Backup.ReadFrom()}
		f.Direct = o.inspectFromOutside(ctx, to, f)
		f.Direct = o.withFrequent(ctx, to, f, s)
		f.Earlier = o.earlierWindows(ctx, to, f)
		return f
	}

	f.Timeline = o.Settings.KeyCopy().IfDeleted(f.Timeline, s.Cluster.ID)
	if _, invalid := o.Settings.Backup.Location(); invalid != nil {
		f.Direct = o.Settings.Backup.Report()
		f.Direct.Error = format.OneLine(invalid)
	} else {
		f.Direct = o.Inspect(ctx, o.Settings.Backup, f.Timeline)
	}

	f.Direct = o.withFrequent(ctx, o.Settings.Backup, f, s)
	f.Direct = o.withPlainLeftovers(ctx, f.Direct)
	f.Earlier, f.Auth = o.earlierWindows(ctx, o.Settings.Backup, f), o.ownAuth()
	f.OthersSave = othersSave(f, s)
	_, isOn := o.Settings.Backup.Schedule()
	if local := frequent.LocalStateOf(o.Settings.HistoryDir); isOn && local != "" { // other users get the last report
		// A pause is this host's record that its last tick has left writes unsaved. It is covered, and so harmless, if
		// another host has kept the shared ring within the delay that the schedule allows. Otherwise WithPause sets
		// Frequent.Cause to the reason.
		pause, sharesRing := local.Pause(), f.OthersSave && f.Direct.Kind == snapcatalog.ToBucket
		if sharesRing && pause.IsCovered(f.Direct.Confirmed, o.Settings.Backup.Delay()) {
			pause = snapcatalog.Pause{}
		}
		f.Direct.Frequent = f.Direct.Frequent.WithPause(pause, f.Direct.Confirmed, f.Now)
	}

	f.LacksTimers, f.LacksSecret = o.Settings.Config.LacksTimers(), !o.Settings.HasSecret()
	// A host has only one set of timers. TimersOwner names the unit for which they work, if that is another etcd's.
	f.TimersOwner = o.Settings.Config.TimersOwner()
	hasSaved := !f.Hosts[s.Self].Frequent.Since.IsZero() // this command may run without the host's configuration
	f.FrequentOff = f.TimersOwner != "" || ((!isOn || f.LacksTimers) && !hasSaved)

	// If only this command cannot read the destination, as with other credentials than maintain's, the last report stays.
	_, hasReported := f.Hosts[s.Self]
	isOnlyThisCommand := f.Direct.Error != "" && hasReported && f.Direct.Frequent.Cause == ""
	if f.Direct.Kind != "" && !isOnlyThisCommand {
		f.Hosts[s.Self] = f.Direct
	}

	return f
}

// ObserveAlone is like Observe, for a host whose cluster has no quorum, or whose etcd is stopped. It takes the timeline
// from the host's data d, and returns the zero value if there is none.
func (o Observer) ObserveAlone(ctx context.Context, d joiner.Disk) snapcatalog.BackupFacts {
	to := o.Settings.Backup
	f := snapcatalog.BackupFacts{Now: time.Now(), Auth: o.ownAuth()}
	f.Timeline = backup.DataOf(o.Settings.Policy.DataDir, d, f.Now).Timeline
	isReadable := f.Auth.Revision != 0 || f.Timeline.ID != ""
	if _, invalid := to.Location(); invalid != nil || d.ClusterID == 0 || !isReadable {
		return snapcatalog.BackupFacts{}
	}

	if to.Report().Kind == snapcatalog.ToProgram { // only the cluster knows when that has run
		to.Program = ""
	}

	f.Direct = o.Inspect(ctx, to, f.Timeline)
	if f.Direct.Kind != "" && f.Direct.Error == "" && f.Timeline.ID != "" {
		ring, err := o.inspectRing(ctx, to, f.Timeline.ID)
		f.Direct = ring.addTo(f.Direct, err)
		f.Direct.Frequent.Window = ring.Window
	}
	f.Earlier = o.earlierWindows(ctx, to, f)
	return f
}

// ownAuth returns the zero value if this user may not read the database.
func (o Observer) ownAuth() snapcatalog.Auth {
	auth, _ := datadir.ReadAuth(o.Settings.Policy.DataDir)
	return snapcatalog.Auth{Revision: auth.Revision, IsOn: auth.On}
}

func othersSave(f snapcatalog.BackupFacts, s joiner.Status) bool {
	return slices.ContainsFunc(s.Cluster.Members, func(m joiner.Member) bool {
		r := f.Hosts[m.ID]
		works := r.Error == "" && !r.Frequent.Stopped && !f.WindowIn(r).From.IsZero()
		return m.ID != s.Self && s.IsHealthy(m) && works
	})
}

// inspectedRing is zero if the ring is empty, or cannot be read.
type inspectedRing struct {
	frequent.Summary
	currentFrom time.Time
}

func (o Observer) inspectRing(ctx context.Context, to backup.Config, t snapcatalog.TimelineID) (inspectedRing, error) {
	return inTime(ctx, o.Timeout, func(ctx context.Context) (ring inspectedRing, err error) {
		store, err := backup.OpenStore(to.WriteTo(), o.Settings.Bucket)
		if err != nil {
			return ring, err
		}

		keys := o.Settings.SigningKeys()
		ring.Summary, err = frequent.Inspect(ctx, store, keys, t)
		if err == nil && o.IsThorough {
			ring.currentFrom, _ = ring.CurrentFrom(ctx, store, keys) // one old manifest must not hide the window
		}
		return ring, err
	})
}

// addTo completes a report with the results of inspectRing.
func (ring inspectedRing) addTo(r snapcatalog.BackupReport, err error) snapcatalog.BackupReport {
	r.Confirmed, r.CurrentFrom, r.RingUsers = ring.Newest.Confirmed, ring.currentFrom, usersIn(ring.Newest)
	r.IsRingUnknown = err != nil
	if backup.IsUnreadable(err) && r.Newest.IsZero() { // otherwise status would say that there is no snapshot
		r.Error = format.OneLine(err)
	}
	return r
}

func usersIn(m backup.Manifest) snapcatalog.SavedUsers {
	u := snapcatalog.SavedUsers{Taken: m.Time, Revision: m.Revision, HasAuth: m.HasAuth, AreOutdated: m.HasOlderUsers}
	mayOmitAuth := !m.HasAuth && !m.IsFrequent() && m.SavedBy == 0 // a stored manifest may lack both fields
	if !mayOmitAuth {
		u.AuthRevision = m.AuthRevision
	}
	return u
}

func (o Observer) readCluster(ctx context.Context, s joiner.Status) (f snapcatalog.BackupFacts, err error) {
	f = snapcatalog.BackupFacts{Now: time.Now(), Hosts: map[joiner.ID]snapcatalog.BackupReport{}}
	if f.Timeline, err = backup.ReadTimeline(ctx, o.Store, s.Cluster.ID); err != nil {
		return f, err
	}

	if f.History, err = backup.ReadHistory(ctx, o.Store); err != nil {
		return f, err
	}

	infos, err := hostinfo.ReadAll(ctx, o.Store)
	for _, m := range s.Cluster.Members {
		r := infos[m.ID].Backup
		if r.Kind == "" {
			continue
		}
		if r.Kind == snapcatalog.ToDirectory && !s.IsHealthy(m) { // its disk may be lost with it
			r.Newest = time.Time{}
			r.Frequent = snapcatalog.FrequentState{}
		}
		f.Hosts[m.ID] = r
	}

	return f, err
}

// inspectFromOutside reads the bucket that this machine knows, unless the hosts upload elsewhere.
func (o Observer) inspectFromOutside(ctx context.Context, to backup.Config, f snapcatalog.BackupFacts) snapcatalog.BackupReport {
	id := to.Report().PlaceID
	isInUse := slices.ContainsFunc(slices.Collect(maps.Values(f.Hosts)), func(r snapcatalog.BackupReport) bool { return r.PlaceID == id })
	if !bucket.IsURL(to.Bucket) || (len(f.Hosts) > 0 && !isInUse) {
		return snapcatalog.BackupReport{}
	}
	r := o.Inspect(ctx, to, f.Timeline)
	if !isInUse && r.Newest.IsZero() { // no host has reported, so this may be the wrong place
		return snapcatalog.BackupReport{}
	}
	return r
}

// Inspect reads a destination. It returns the zero value for a directory that this user may not read.
func (o Observer) Inspect(ctx context.Context, to backup.Config, t snapcatalog.Timeline) snapcatalog.BackupReport {
	r := to.Report()
	if r.Kind == snapcatalog.ToProgram {
		return r
	}

	found, err := inTime(ctx, o.Timeout, func(ctx context.Context) (backup.Stored, error) { return o.newest(ctx, to, t) })
	switch {
	case r.Kind == snapcatalog.ToDirectory && errors.Is(err, fs.ErrPermission):
		return snapcatalog.BackupReport{}
	case err != nil:
		r.Error = format.OneLine(err)
	case found.Name != "":
		r.Newest = found.Time
		r.Timeline = t.ID
		r.LacksSignature = found.LacksSignature
		r.DailyUsers = usersIn(found.Manifest)
	}

	return r
}

// inTime reads in a goroutine, because a context cannot interrupt a network file system that hangs. It returns
// shortly before ctx expires, so that the caller can still use the hosts' reports.
func inTime[T any](ctx context.Context, timeout time.Duration, read func(context.Context) (T, error)) (zero T, err error) {
	if deadline, limited := ctx.Deadline(); limited {
		timeout = min(timeout, time.Until(deadline)*9/10)
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var found T
	err, finished := background.Start(func() (err error) {
		found, err = read(ctx)
		return err
	}).Await(ctx)

	if !finished {
		return zero, errors.New("it did not answer in time")
	}

	return found, err
}

func (o Observer) newest(ctx context.Context, to backup.Config, t snapcatalog.Timeline) (_ backup.Stored, err error) {
	store, err := backup.OpenStore(to.WriteTo(), o.Settings.Bucket)
	if err != nil {
		return backup.Stored{}, err
	}
	return backup.Newest(ctx, store, o.Settings.SigningKeys(), t, time.Now())
}

// withFrequent returns f.Direct with the state of the frequent snapshots at a destination. If that cannot be read, the last
// report stays.
//
// Two fields of the state are kept from the last report. Since is when this host first expected snapshots of the
// timeline, which distinguishes a new ring from one that has stopped. Began is the start of the first window that the
// host has found, which shows whether the window has shrunk. The method After resets both for a new timeline, so it
// must be called before WithWindow.
func (o Observer) withFrequent(ctx context.Context, to backup.Config, f snapcatalog.BackupFacts, s joiner.Status) snapcatalog.BackupReport {
	r := f.Direct
	schedule, isOn := to.Schedule()
	isOnHere := isOn && s.Data == joiner.OwnMember && !s.Own().Learner
	isOnSomewhere := slices.ContainsFunc(slices.Collect(maps.Values(f.Hosts)), func(r snapcatalog.BackupReport) bool { return !r.Frequent.Since.IsZero() })
	isOffEverywhere := !isOnHere && !isOnSomewhere && len(f.Hosts) > 0
	if before := f.Hosts[s.Self]; isOnHere {
		r.Frequent = before.Frequent
		// A window that begins later has not shrunk if the destination is new, or if the host has begun to encrypt, and
		// the earlier snapshots are the unencrypted ones in PlainDir.
		if startsAnew := before.Place != r.Place || before.PlaceID != r.PlaceID || before.PlainDir != ""; startsAnew {
			r.Frequent.Began = time.Time{}
		}
	}

	isReadable := r.Kind != "" && r.Error == "" && f.Timeline.ID != ""
	if !isReadable || isOffEverywhere {
		return r
	}

	found, err := o.inspectRing(ctx, to, f.Timeline.ID)
	r = found.addTo(r, err)
	if err != nil {
		return r
	}

	if isOnHere {
		r.Frequent = r.Frequent.After(f.Timeline.ID, r.Confirmed, f.Now, schedule.MaxAge(largestDatabase(s.Cluster))+to.Delay())
	}

	if isOnHere || r.Kind == snapcatalog.ToBucket {
		r.Frequent = r.Frequent.WithWindow(found.Window, f.Now)
	}

	return r
}

// withPlainLeftovers adds the unencrypted snapshots in the directory of a host that encrypts.
func (o Observer) withPlainLeftovers(ctx context.Context, r snapcatalog.BackupReport) snapcatalog.BackupReport {
	if !r.Encrypts {
		return r
	}

	dir := backup.Directory(o.Settings.Backup.Directory())
	listing, _ := inTime(ctx, o.Timeout, func(ctx context.Context) (_ backup.Listing, err error) {
		files, err := dir.List(ctx)
		if !slices.ContainsFunc(files, func(f backup.File) bool { return backup.NameInStore(f.Name) != "" && backup.IsPlain(f.Name) }) {
			return backup.Listing{}, err // without reading the manifests
		}
		return backup.CatalogOf(dir, nil).ListReadable(ctx)
	})

	if plain := listing.PlainLeftovers(); len(plain) > 0 {
		r.PlainDir = string(dir)
		r.PlainUntil = plain[len(plain)-1].Time
	}

	return r
}

// largestDatabase decides the longest interval, because any member may be the one that saves.
func largestDatabase(c joiner.Cluster) (size int64) {
	for _, m := range c.Members {
		size = max(size, m.Details.DBSize)
	}
	return size
}
