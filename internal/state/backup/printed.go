package backup

// This file builds the commands that hints and warnings print for the operator. Such a command must select the same
// data when it is run later, so it names the directory or the bucket, with --timeline and --at=REVISION. The path of
// the snapshot's file alone would not do, because a command that gets a file adds only some of the changes that were
// saved after it: none to a daily snapshot, and to a frequent one only those before the next snapshot.

import (
	"context"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/util/abspath"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// RestoreArgs returns the arguments with which restore, or any command that reads one moment, gets the keys and the
// users of the choice at any later time. The last one is the place, and the others are flags. They are not quoted.
//
// The place is the directory or the bucket if isFoundByRevision. Otherwise it is the snapshot's file: if the operator
// has named that, if it has no timeline or is from a corrupt member, or if a search for its revision would fail, or end
// at a damaged snapshot or at one with other users.
func (c Choice) RestoreArgs() []string {
	if c.isFoundByRevision() {
		return argsOf(c.Timeline.ID, snapcatalog.Moment{Revision: c.State().Revision}, c.Store.Location(""))
	}
	if c.At.Revision == 0 {
		return argsOf("", snapcatalog.Moment{}, c.Location())
	}
	return argsOf(c.Timeline.ID, snapcatalog.Moment{Revision: c.At.Revision}, c.Location())
}

func argsOf(t snapcatalog.TimelineID, at snapcatalog.Moment, place string) (args []string) {
	if t != "" {
		args = append(args, "--timeline="+string(t))
	}
	if !at.IsLatest() {
		args = append(args, "--at="+textOf(at, at.Time.Location()))
	}
	return append(args, abspath.IfExists(place))
}

// isFoundByRevision reports whether a command with the timeline and the revision of the choice would get the same data.
// To find out, it makes the search that this command would make. That may end at another snapshot with the same
// revision, which is as good unless its users differ.
func (c Choice) isFoundByRevision() bool {
	if c.among == nil || c.Timeline.ID == "" || c.Corrupt {
		return false
	}

	l := *c.among
	l.Snapshots = filter.Keep(l.Snapshots, func(s Stored) bool { return s.Store.Location("") == c.Store.Location("") })
	for i, s := range l.Snapshots {
		// The printed command will not know which files this one has found damaged. If it picks a damaged frequent
		// snapshot, it goes on to the next by itself, so those can stay excluded. At a damaged daily one it stops, so
		// the search must be able to pick those, and the last line rejects that result.
		l.Snapshots[i].damaged = s.damaged && s.IsFrequent()
	}

	// With --timeline, a command searches only the snapshots of that timeline, and not those of its ancestors.
	lineage := snapcatalog.Lineage{snapcatalog.HistoryOf(l.ForRules().Entries, c.Entry().Timeline)}
	found, isCovered := l.choiceAt(lineage, snapcatalog.Moment{Revision: c.State().Revision})
	hasSameUsers := c.AuthRevision != 0 && found.AuthRevision == c.AuthRevision && found.HasAuth == c.HasAuth
	return isCovered && !c.among.isDamaged(found.Stored) && (found.Name == c.Name || hasSameUsers)
}

func (l Listing) isDamaged(s Stored) bool {
	return slices.ContainsFunc(l.Snapshots, func(o Stored) bool { return o.damaged && o.Location() == s.Location() })
}

// line returns the operator's command with other arguments for the data.
func (c Catalog) line(args []string) advice.Shell {
	command := c.Command
	if len(command) == 0 {
		command = []string{"elastic-etcd", "restore"}
	}
	return advice.Args(slices.Concat(command, args)...)
}

// around returns the catalog of the whole directory of a snapshot, and the snapshot as that catalog lists it. If the
// operator names a frequent snapshot by its path, its store is the subdirectory RingDir, which lacks the daily ones.
// For a bucket, around changes nothing.
func (c Catalog) around(s Stored) (Catalog, Stored) {
	if _, isLocal := s.Store.(Directory); !isLocal || c.Stores[0].NeedsSignature() {
		return c, s
	}

	dir := abspath.IfExists(s.Store.Location(""))
	isOfRing := TimelineOfSlot(s.Name) != "" || TimelineOfSegment(s.Name) != ""
	if isOfRing && path.Dir(s.Name) == "." && filepath.Base(dir) == RingDir {
		dir, s.Name = filepath.Dir(dir), path.Join(RingDir, s.Name)
	}

	s.Store = Directory(dir)
	c.Stores = []Store{s.Store}
	return c, s
}

// LaterThan returns a warning if the catalog has revisions after those of a file that the operator has named. Otherwise
// it returns nil, also if the catalog cannot be read, because that may be why the operator has named a file.
func (c Catalog) LaterThan(ctx context.Context, named Choice) advice.Advice {
	revision := named.State().Revision
	latest, exists := c.latestAfter(ctx, named, revision)
	if !exists {
		return nil
	}
	return advice.Of("%s ends at revision %d, but %s has later writes, up to %s; to restore those too, run: `%s`",
		named.Location(), revision, latest.Store.Location(""), latest.State().Describe(time.Now()),
		c.line(latest.RestoreArgs()))
}
