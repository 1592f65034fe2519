package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/preflight"
)

// Observe looks at the disk, the discovery service and every member that they lead to.
func (w *Host) Observe(ctx context.Context) (joiner.Observation, error) {
	var o joiner.Observation
	var err error
	o.EtcdRelease = w.etcdVersion(ctx)
	o.EtcdVersion = o.EtcdRelease.Version
	w.Disk.Etcd, w.Disk.Lenient = o.EtcdVersion, w.Settings.Policy.LenientData
	if o.Disk, err = w.ReadDisk(); err != nil {
		return o, readFailed(err)
	}
	o.Discovery, o.Hints = w.askSources(ctx, o.Disk)
	o.Discovery = o.Discovery.After(w.Last.Discovery)
	w.warn(o.Hints)
	selfCheck := w.preflight(ctx)
	at := Where(o.Discovery, o.Hints, w.probes)
	w.probes++
	at.Data, at.Self, at.Known, at.Resumes = o.Disk.ClusterID, o.Disk.MemberID, o.Disk.Members, w.resumes
	at.Restore, at.Running = o.Disk.Restore, o.Disk.Running
	if r := w.Settings.Policy.Restore; r != nil { // this host's data may be of an earlier restore
		at.Data, at.Self = cmp.Or(r.Cluster, at.Data), cmp.Or(r.Member, at.Self)
		at.Known, at.Restores = w.Settings.Policy.FormerMembers(o.Disk), true
		o.Sightings = w.Survey(ctx, at.Known, o)
		o.Disk.Short = "" // datadir.Room has checked that, and counts what a killed restore left as free
		o.Disk.NoArchive = datadir.NoArchiveToRestore(w.Settings.Policy.DataDir, w.Settings.Policy.WALDir, o.Disk)
	}
	sight := w.API.Look(ctx, at)
	o.Disputes, o.Recoveries = sight.Disputes, sight.Recoveries
	o.Clusters, o.Views, o.Failures, o.Contacts, o.Named = sight.Clusters, sight.Views, sight.Failures, sight.Contacts, sight.Named
	o.Preflight = <-selfCheck
	o.EtcdMissing, o.EtcdLate = w.Etcd.Missing(o.EtcdRelease), w.Etcd.TemporaryError()
	if !o.Disk.Running { // else no etcd is about to start
		w.askV2(ctx, &o)
	}
	o.Forgotten, o.Saved = w.forgotten(o), w.hasSaved(o.Clusters)
	w.Last = o
	return o, nil
}

// ReadAhead reads the data before the clock starts: -timeout is for waiting, not for reading
// gigabytes. The first look finds the result in the reader, if that has the same version of etcd,
// or reports the error.
func (w *Host) ReadAhead(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, w.Settings.Timeout)
	defer cancel()
	w.Disk.Etcd = w.etcdVersion(ctx).Version
	_, _ = w.ReadDisk()
}

// ReadDisk reads the data dir. Without a name and -data-dir there is none to read.
func (w *Host) ReadDisk() (joiner.Disk, error) {
	if w.Settings.Policy.DataDir == "" {
		return joiner.Disk{State: joiner.DiskFresh, Unread: w.Settings.NoDataDir}, nil
	}
	d, err := w.Disk.Read(w.Settings.Policy.DataDir, w.Settings.Policy.WALDir)
	if errors.Is(err, fs.ErrPermission) && os.Geteuid() != 0 {
		err = fmt.Errorf("%w: run this command with sudo", err)
		if w.Settings.SkipsDeniedData {
			return joiner.Disk{State: joiner.DiskFresh, Unread: err.Error()}, nil
		}
	}
	return d, err
}

// forgotten returns for how long the discovery service has lacked an acknowledged
// registration.
func (w *Host) forgotten(o joiner.Observation) joiner.Duration {
	switch {
	case !o.HasForgotten():
		w.missedSince = time.Time{}
		return 0
	case w.missedSince.IsZero():
		w.missedSince = time.Now()
	}
	return joiner.Duration(time.Since(w.missedSince))
}

// etcdVersion returns the version of the etcd that would start now.
func (w *Host) etcdVersion(ctx context.Context) joiner.Release {
	v, err := w.Etcd.Release(ctx)
	if why := fmt.Sprint(err); err != nil && ctx.Err() == nil && why != w.lastWarning[EtcdUnknown] {
		w.Reporter.Log.Warnf("%s: %s", EtcdUnknown, why)
		w.lastWarning[EtcdUnknown] = why
	}
	return v
}

const EtcdUnknown = "the etcd version of this host is unknown"

// warn logs hints that fail: each error once.
func (w *Host) warn(hints []joiner.Hint) {
	for _, h := range hints {
		if h.Error != "" && h.Error != w.lastWarning[h.Source] {
			w.Reporter.Log.Warnf("%s: %s", h.Source, h.Error)
		}
		w.lastWarning[h.Source] = h.Error
	}
}

// preflight checks the settings of this host while the members are asked.
func (w *Host) preflight(ctx context.Context) <-chan joiner.Preflight {
	found := make(chan joiner.Preflight, 1)
	go func() {
		f := joiner.Preflight{
			Unresolved: preflight.Unresolved(ctx, net.DefaultResolver, w.Settings.Policy.PeerURLs),
		}
		f.Certificate, f.CertificateEnds = preflight.Certificate(w.Settings.OwnCerts, w.Settings.Policy.PeerURLs, time.Now())
		f.Undeliverable, f.UndeliverableForGood = w.undeliverable()
		found <- f
	}()
	return found
}

func (w *Host) undeliverable() (why string, forGood bool) {
	if w.Deliverable == nil {
		return "", false
	}
	err := w.Deliverable()
	if err == nil {
		return "", false
	}
	return err.Error(), !exit.Temporary(err)
}

// Survey asks where members of a lost cluster may still run: at the addresses of these members, and
// at those of the sources in an observation.
func (w *Host) Survey(ctx context.Context, members []joiner.Member, o joiner.Observation) []joiner.Sighting {
	seen := w.API.Survey(ctx, members, Where(o.Discovery, o.Hints, w.probes))
	const topic = "unreached members"
	if warning := joiner.Unreached(seen); warning != "" && warning != w.lastWarning[topic] {
		w.Reporter.Log.Warn(warning)
		w.lastWarning[topic] = warning
	}
	return seen
}
