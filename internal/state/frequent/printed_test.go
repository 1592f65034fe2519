package frequent

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/testenv/mvccdb"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// operator runs commands on a store, and the lines that they print. Nothing that it meets reaches the writer.
type operator struct {
	backup.Store
	s *story

	truncated string // the name of a file that only this operator finds damaged
	// hasFailed records that the store has failed a request, and hasRot that another file was damaged.
	hasFailed, hasRot atomic.Bool
}

func (o *operator) List(ctx context.Context) ([]backup.File, error) {
	files, err := o.Store.List(ctx)
	return files, o.record(err)
}

func (o *operator) Size(ctx context.Context, name string) (int64, error) {
	size, err := o.Store.Size(ctx, name)
	return size, o.record(err)
}

func (o *operator) Open(ctx context.Context, name string) (io.ReadCloser, int64, error) {
	body, size, err := o.Store.Open(ctx, name)
	if err != nil {
		return nil, 0, o.record(err)
	}
	defer body.Close()

	content, err := io.ReadAll(body)
	if name == o.truncated {
		content, size = content[:len(content)/2], size/2
	}

	var reader io.Reader = strings.NewReader(string(content))
	if o.record(err) != nil {
		reader = io.MultiReader(reader, iotest.ErrReader(err))
	}
	return io.NopCloser(reader), size, nil
}

func (o *operator) record(err error) error {
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		o.hasFailed.Store(true)
	}
	return err
}

func (o *operator) catalog() backup.Catalog {
	c := catalogOf(o, o.s.allKeys())
	c.OnDamage = func(name string) {
		if _, isRotten := o.s.bucket.rotten[name]; isRotten {
			o.hasRot.Store(true)
		}
	}
	return c
}

// isExcused reports whether a command may end with this error. A store that fails must cause exit status 75.
func (o *operator) isExcused(err error) bool {
	return o.hasRot.Load() || (o.hasFailed.Load() && exit.Code(err) == joiner.ExitNotNow)
}

// choose reports whether there is a choice.
func (o *operator) choose(c backup.Catalog, name string, q snapcatalog.Query) (backup.Choice, bool) {
	choice, err := c.Choose(o.s.Context(), name, q)
	if err != nil && !o.isExcused(err) && !errors.Is(err, backup.ErrNotCovered) {
		o.s.Errorf("Choose(%q, %+v) = %v, want a choice", name, q, err)
	}
	return choice, err == nil
}

// parse reads the arguments of a line as the command line does.
func (o *operator) parse(args []string) (name string, q snapcatalog.Query) {
	for _, flag := range args[:len(args)-1] {
		switch key, value, _ := strings.Cut(flag, "="); key {
		case "--timeline":
			q.Timeline = snapcatalog.TimelineID(value)
		case "--at":
			q.At.Revision = must(strconv.ParseInt(value, 10, 64))
		default:
			o.s.Fatalf("the line %q has an unknown flag", args)
		}
	}

	name, isInStore := strings.CutPrefix(args[len(args)-1], o.Location(""))
	if !isInStore {
		o.s.Fatalf("the line %q names another place than %s", args, o.Location(""))
	}
	return strings.TrimPrefix(name, "/"), q
}

// restore returns what a restore has read, whose keys must be those that the cluster had at its revision.
func (o *operator) restore(name string, q snapcatalog.Query) (found snapfile.Snapshot, err error) {
	quiet := logrus.New()
	quiet.SetOutput(io.Discard)
	source, err := o.catalog().Source(o.s.Context(), name, q, quiet)
	if err != nil {
		return found, err
	}

	source.Identities, source.TempDir = sampleIdentities(), o.s.TempDir()
	file, found, err := source.Open(o.s.Context())
	if err != nil {
		return found, err
	}
	defer file.Close()

	size := must(file.Stat()).Size()
	if found.IsRewound() {
		size = must(source.Rewind(file, found))
	}

	db := mvccdb.FromSnapshot(o.s.T, must(io.ReadAll(io.NewSectionReader(file, 0, size))))
	defer db.Close()
	want, isRecorded := o.s.keys[found.Revision] // the first revisions are not
	if got := keysOf(db); isRecorded && got != want {
		o.s.Errorf("revision %d has the keys %s, want %s", found.Revision, got, want)
	}
	return found, nil
}

// run wants a line to restore the revision and the users of the choice that it was printed for. The databases of a
// story have no users, so the manifests say which a file has.
func (o *operator) run(args []string, promised backup.Choice) {
	o.s.Helper()
	name, q := o.parse(args)
	found, err := o.restore(name, q)
	if err != nil {
		if !o.isExcused(err) {
			o.s.Errorf("restore %q = %v, want success", args, err)
		}
		return
	}

	if q.At.Revision != 0 && found.Revision != q.At.Revision {
		o.s.Errorf("restore %q has revision %d, want the one that it names", args, found.Revision)
	}

	name, _ = o.parse([]string{found.File})
	got, err := o.catalog().Describe(o.s.Context(), o, backup.File{Name: name})
	if err != nil || o.hasFailed.Load() || o.hasRot.Load() { // the promise was made for other files
		return
	}

	if want := promised.State().Revision; found.Revision != want {
		o.s.Errorf("restore %q has revision %d, want %d", args, found.Revision, want)
	}
	if got.AuthRevision != promised.AuthRevision || got.HasAuth != promised.HasAuth {
		o.s.Errorf("restore %q has the users %d and auth %t, want %d and %t, as in %s",
			args, got.AuthRevision, got.HasAuth, promised.AuthRevision, promised.HasAuth, promised.Name)
	}
}

// restoreArgsIn returns the arguments of the restore that a hint prints, or nil.
func restoreArgsIn(hint advice.Advice) []string {
	for _, step := range hint {
		if args, isRestore := strings.CutPrefix(step.Command, "elastic-etcd restore "); isRestore {
			return strings.Fields(args)
		}
	}
	return nil
}

// checkPrintedLines runs each restore that commands would print now. It changes nothing of the story.
func (s *story) checkPrintedLines() {
	s.Helper()
	random := rand.New(rand.NewPCG(uint64(s.db.Revision()), uint64(s.minute)))
	newOperator := func() *operator { return &operator{Store: s.ring.Store, s: s} }

	o := newOperator()
	latest, exists := o.choose(o.catalog(), "", snapcatalog.Query{})
	if !exists {
		return
	}
	o.run(latest.RestoreArgs(), latest)

	l, err := o.catalog().ListReadable(s.Context())
	sound := filter.Keep(l.Snapshots, func(s backup.Stored) bool { return s.Unverified == nil })
	if err != nil || len(sound) == 0 {
		return
	}

	o = newOperator()
	first := max(sound[0].Oldest, 2)
	at := snapcatalog.Moment{Revision: first + random.Int64N(max(latest.State().Revision-first+1, 1))}
	if choice, exists := o.choose(o.catalog(), "", snapcatalog.Query{At: at}); exists {
		o.run(choice.RestoreArgs(), choice)
	}

	anyOne := sound[random.IntN(len(sound))]
	newOperator().checkNamed(anyOne.Name, latest)
	newOperator().checkDamaged(anyOne)
	newOperator().checkDamaged(latest.Stored)
}

// checkNamed runs the line for a named file, and that of the warning about later revisions.
func (o *operator) checkNamed(name string, latest backup.Choice) {
	named, exists := o.choose(o.catalog(), name, snapcatalog.Query{})
	if !exists {
		return
	}
	o.run(named.RestoreArgs(), named)

	args := restoreArgsIn(o.catalog().LaterThan(o.s.Context(), named))
	switch isBehind := named.State().Revision < latest.State().Revision; {
	case args != nil:
		o.run(args, latest)
	case isBehind && !o.hasFailed.Load():
		o.s.Errorf("%s ends at revision %d, want a warning about %d", name, named.State().Revision, latest.State().Revision)
	}
}

// checkDamaged names a snapshot that is damaged, and runs the line of the hint.
func (o *operator) checkDamaged(damaged backup.Stored) {
	o.truncated = damaged.Name
	_, err := o.restore(damaged.Name, snapcatalog.Query{})
	failure, isFailure := errors.AsType[*exit.Error](err)
	if !isFailure {
		o.s.Errorf("restore %s = %v, want it to find the damage", damaged.Name, err)
		return
	}

	other, err := o.catalog().Without(damaged).Choose(o.s.Context(), "", snapcatalog.Query{Timeline: damaged.Timeline.ID})
	switch args := restoreArgsIn(failure.Hint); {
	case args != nil && err == nil:
		o.run(args, other)
	case args == nil && err == nil && !o.hasFailed.Load():
		o.s.Errorf("restore %s = %v, want a line for %s", damaged.Name, failure, other.Name)
	}
}

// authenticated is the database of a story after auth enable, which raises neither of its revisions.
type authenticated struct{ *story }

func (a authenticated) State(ctx context.Context) (DatabaseState, error) {
	state, err := a.story.State(ctx)
	state.HasAuth, state.Fingerprint = true, state.Fingerprint+" with auth"
	return state, err
}

// tickUntil runs the writer until it has the wanted outcome.
func (s *story) tickUntil(db Database, want Outcome) {
	s.Helper()
	for range 120 {
		s.now = s.now.Add(time.Minute)
		if outcome := must(s.ring.Advance(s.Context(), db)); outcome == want {
			return
		}
	}
	s.Fatalf("no tick had the outcome %v", want)
}

func TestPrintedLinesRestoreWhatTheyPromise(t *testing.T) {
	t.Parallel()
	s := newStory(t, 1)
	for _, happen := range []func(){
		func() { s.saveChanges(2) },
		func() { s.saveDaily(); s.saveChanges(1) },
		func() { s.renewSnapshot(); s.saveChanges(2) },
		func() { s.users += "+"; s.now = s.now.Add(time.Second); s.saveDaily() }, // two files have one revision and other users
		func() { s.tickUntil(s, Snapshotted) },
		func() { s.tickUntil(authenticated{s}, Snapshotted) },
	} {
		happen()
		for s.minute = range 3 {
			s.checkPrintedLines()
		}
	}

	latest := must(s.catalog().Choose(t.Context(), "", snapcatalog.Query{}))
	if !latest.HasAuth || latest.Users.AreOlder {
		t.Errorf("the latest choice has auth %t and the users %+v, want those after auth enable", latest.HasAuth, latest.Users)
	}

	before := must(s.catalog().Without(latest.Stored).Choose(t.Context(), "", snapcatalog.Query{}))
	if !before.Users.LosesAuth {
		t.Errorf("without the last snapshot, the users are %+v, want a warning that auth will be off", before.Users)
	}
}

func TestChoiceSaysThatAuthIsOff(t *testing.T) {
	t.Parallel()
	s := newStory(t, 1)
	s.saveChanges(1)
	before := s.db.Revision()
	for range 2 {
		s.write(1)
		s.now = s.now.Add(time.Minute)
		must(s.ring.Advance(t.Context(), authenticated{s}))
	}

	c := s.catalog() // without any snapshot that the writer has taken because of auth
	for _, stored := range filter.Keep(s.listing().Snapshots, func(s backup.Stored) bool { return s.HasAuth }) {
		c = c.Without(stored)
	}

	for _, q := range []snapcatalog.Query{{}, {At: snapcatalog.Moment{Revision: before}}, {OnlyKeys: true}} {
		choice := must(c.Choose(t.Context(), "", q))
		got := slices.ContainsFunc(choice.Warnings, func(text string) bool { return strings.HasPrefix(text, "auth is off") })
		if want := q.At.IsLatest() && !q.OnlyKeys; got != want {
			t.Errorf("Choose(%+v) has the warnings %q, want one about auth: %t", q, choice.Warnings, want)
		}
	}
}

// archive refuses to deliver some files, as after a lifecycle rule.
type archive struct {
	*memoryBucket
	isArchived func(name string) bool
	// shift moves the time of a file in the listing.
	shift func(name string) time.Duration
}

func (a archive) List(ctx context.Context) ([]backup.File, error) {
	files, err := a.memoryBucket.List(ctx)
	for i, f := range files {
		files[i].Modified = a.written[f.Name].Add(a.shift(f.Name))
	}
	return files, err
}

func (a archive) Open(ctx context.Context, name string) (io.ReadCloser, int64, error) {
	if a.isArchived(name) {
		return nil, 0, syscall.EACCES
	}
	return a.memoryBucket.Open(ctx, name)
}

func TestOnlyAnOldUnreadableRingFileIsSkipped(t *testing.T) {
	t.Parallel()
	s := newStory(t, 1)
	for name := range s.bucket.written { // the bucket got its clock after the first snapshot
		s.bucket.written[name] = s.now
	}
	s.saveChanges(2)
	early := s.db.Revision()
	s.saveDaily()
	s.saveChanges(1)
	s.renewSnapshot()
	renewed := s.now
	s.saveChanges(2)

	written := s.bucket.written
	isOld := func(name string) bool {
		return written[strings.TrimSuffix(name, backup.ManifestSuffix)].Before(renewed)
	}
	isNew := func(name string) bool { return !isOld(name) }
	unshifted := func(string) time.Duration { return 0 }
	copiedNewestFirst := func(name string) time.Duration { return 2 * s.now.Add(time.Hour).Sub(written[name]) }
	slowClock := func(string) time.Duration { return -1000 * time.Hour }
	isAny := func(string) bool { return true }
	for name, c := range map[string]struct {
		store archive
		at    int64
		want  int
	}{
		"old files":                      {archive{s.bucket, isOld, unshifted}, 0, 0},
		"old files, and a late revision": {archive{s.bucket, isOld, unshifted}, s.db.Revision() - 1, 0},
		"old files, and their revision":  {archive{s.bucket, isOld, unshifted}, early - 3, joiner.ExitNotNow},
		"new files":                      {archive{s.bucket, isNew, unshifted}, 0, joiner.ExitNotNow},
		"new files, and their revision":  {archive{s.bucket, isNew, unshifted}, s.db.Revision(), joiner.ExitNotNow},
		"new files in a copy":            {archive{s.bucket, isNew, copiedNewestFirst}, 0, joiner.ExitNotNow},
		"new files, and a slow clock":    {archive{s.bucket, isNew, slowClock}, 0, joiner.ExitNotNow},
		"all files":                      {archive{s.bucket, isAny, unshifted}, 0, joiner.ExitNotNow},
	} {
		q := snapcatalog.Query{At: snapcatalog.Moment{Revision: c.at}}
		choice, err := catalogOf(c.store, s.allKeys()).Choose(t.Context(), "", q)
		if exit.Code(err) != c.want {
			t.Errorf("%s: Choose() = revision %d, %v, want exit status %d", name, choice.State().Revision, err, c.want)
		}
		if err == nil && !strings.Contains(strings.Join(choice.Warnings, "\n"), "cannot be read; the files are kept") {
			t.Errorf("%s: the warnings are %q, want the unreadable files named", name, choice.Warnings)
		}
	}
}
