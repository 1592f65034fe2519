package snapshot

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/sirupsen/logrus"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/sttts/elastic-etcd/internal/etcd/kubernetes"
	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// Get prints the keys that begin with a prefix.
type Get struct {
	Prefix      []byte
	KeysOnly    bool
	Exact       bool // Prefix is a whole key
	OneValue    bool // like Exact, and only the value is printed
	JSON        bool
	IsForPerson bool // what is not printable text is quoted or summed up
	Out         io.Writer
	Logger      *logrus.Logger
	Connect     Connect // nil if only snapshots are read
}

// Key is an element of "keys" in the output of -o json.
type Key struct {
	Key            *string `json:"key,omitempty"`
	KeyBase64      []byte  `json:"key_base64,omitempty"`
	Value          *string `json:"value,omitempty"`
	ValueBase64    []byte  `json:"value_base64,omitempty"`
	CreateRevision int64   `json:"create_revision"`
	ModRevision    int64   `json:"mod_revision"`
	Version        int64   `json:"version"`
	Lease          string  `json:"lease,omitempty"` // hexadecimal, as for etcdctl
}

// At reads the keys from the snapshots at a place. If they do not contain the requested moment, it tries the running
// cluster.
func (g Get) At(ctx context.Context, f snapshots.Finder, at snapshots.Place, q snapcatalog.Query) error {
	q.OnlyKeys = true
	source, err := f.Find(ctx, at, f.WithOwnTimeline(ctx, at, q))
	if err == nil {
		err = g.Run(ctx, source)
	}
	if err == nil || g.Connect == nil || q.At.IsLatest() {
		return err
	}

	catalog, openErr := f.Catalog(at)
	if openErr != nil {
		return err
	}
	return g.FallBack(ctx, err, g.Connect, catalog, q.At)
}

// Run reads the keys at the revision of the source.
func (g Get) Run(ctx context.Context, source snapfile.Source) error {
	var keys keyspace.Sorter
	var readErr error
	// Read calls DuringCheck while it checks the file, and again if it falls back to another snapshot. So the keys are
	// printed only once the check has succeeded.
	source.TrustsDigest = true
	source.DuringCheck = func(db *io.SectionReader, revision int64) {
		keys = keyspace.Sorter{Scratch: source.Scratch()}
		readErr = keyspace.EachMatch(db, db.Size(), revision, g.matches, func(key []byte, kv *mvccpb.KeyValue) error {
			if g.KeysOnly && kv != nil {
				kv.Value = nil
			}
			return keys.Set(key, kv)
		})
	}
	return source.Read(ctx, func(_ *io.SectionReader, found snapfile.Snapshot) error {
		if _, isOfScratch := errors.AsType[*exit.Error](readErr); isOfScratch {
			return readErr
		}
		if readErr != nil {
			return exit.Refused(fmt.Errorf("read %s: %w", found.File, readErr))
		}
		return g.print(&keys, found.State)
	})
}

// FallBack reads a moment from the running cluster, if cause says that the snapshots lack it or need a private key.
// Otherwise it returns cause.
func (g Get) FallBack(ctx context.Context, cause error, connect Connect, snapshots backup.Catalog, at snapcatalog.Moment) error {
	if !isOrdinary(cause) && !errors.Is(cause, backup.ErrNotCovered) {
		return cause
	}

	var keys keyspace.Sorter
	etcd, err := connect(ctx)
	checkpoint := snapcatalog.Checkpoint{Revision: at.Revision}
	if at.Revision == 0 {
		isKnown := false
		if err == nil {
			checkpoint, isKnown = etcd.CheckpointAt(ctx, at.Time, snapshots)
		}
		if !isKnown {
			return cause
		}
	}

	revision := checkpoint.Revision
	if err == nil {
		span := keyhistory.Span{Key: string(g.Prefix), IsPrefix: !g.isOneKey()}
		_, err = etcd.Each(ctx, revision, keyhistory.Spans{span}, func(kv *mvccpb.KeyValue) {
			_ = keys.Set(kv.Key, kv) // it has no file that could fail
		})
	}

	if isMissing := errors.Is(cause, backup.ErrNotCovered) || errors.Is(cause, backup.ErrNoSnapshot); isMissing && errors.Is(err, rpctypes.ErrFutureRev) {
		return etcd.ErrNotReached(revision)
	}

	if err != nil {
		g.Logger.Infof("revision %d cannot be read from the running etcd: %v", revision, err)
		return cause
	}

	if !checkpoint.Time.IsZero() {
		return g.print(&keys, format.State{Revision: revision, Time: checkpoint.Time})
	}
	return g.print(&keys, etcd.StateAt(ctx, revision, &snapshots))
}

func (g Get) print(keys *keyspace.Sorter, state format.State) error {
	w := bufio.NewWriterSize(g.Out, 64<<10)
	if g.JSON {
		encoded, _ := json.Marshal(state) // cannot fail: its time was parsed
		fmt.Fprintf(w, `{"revision": %d, "state": %s, "keys": [`, state.Revision, encoded)
	}

	count, hasSummary := 0, false
	err := keys.Each(func(kv *mvccpb.KeyValue) (err error) {
		count++
		if g.JSON {
			return writeElement(w, count-1, g.elementOf(kv))
		}
		summary, isSummed := g.summaryOf(kv)
		if isSummed {
			hasSummary, kv.Value = true, []byte(summary)
		}
		return g.writeText(w, kv)
	})

	hint := advice.Of("to see when a key was deleted, run `elastic-etcd snapshot log`")
	at := state.Describe(time.Now())
	switch _, isOfScratch := errors.AsType[*exit.Error](err); {
	case isOfScratch:
		return err
	case err == nil && count == 0 && g.isOneKey(): // what is in w is never printed
		return exit.Refused(advice.Errorf("there is no key %q at %s: %s", g.Prefix, at, hint))
	case err == nil && g.JSON:
		w.WriteString("]}\n")
	}

	switch err := cmp.Or(err, w.Flush()); {
	case err != nil:
		return printingQuietly("the keys", err)
	case count == 0:
		logrole.Message.Log(g.Logger, logrus.InfoLevel, advice.Of("no key begins with %q at %s: %s", g.Prefix, at, hint))
	default:
		g.Logger.Infof("this is %s", at)
	}
	if hasSummary {
		g.Logger.Info("to decode protobuf, pass --value and one key, and pipe the output into: auger decode")
	}
	return nil
}

func (g Get) isOneKey() bool { return g.Exact || g.OneValue }

func (g Get) matches(key []byte) bool {
	if g.isOneKey() {
		return bytes.Equal(key, g.Prefix)
	}
	return bytes.HasPrefix(key, g.Prefix)
}

func (g Get) writeText(w *bufio.Writer, kv *mvccpb.KeyValue) (err error) {
	writeLine := func(b []byte) {
		if g.IsForPerson {
			b = []byte(escaped(b))
		}
		if _, err = w.Write(b); g.IsForPerson || !g.OneValue {
			err = w.WriteByte('\n')
		}
	}

	if !g.OneValue {
		writeLine(kv.Key)
	}
	if !g.KeysOnly {
		writeLine(kv.Value)
	}
	return err
}

// summaryOf describes a value of Kubernetes that a person could not read.
func (g Get) summaryOf(kv *mvccpb.KeyValue) (summary string, isSummed bool) {
	if !g.IsForPerson || g.KeysOnly {
		return "", false
	}

	o, _ := kubernetes.Read(string(kv.Key), kv.Value)
	size := format.Bytes(int64(len(kv.Value)))
	if o.IsEncrypted {
		return fmt.Sprintf("(%s, encrypted by kube-apiserver)", size), true
	}
	return fmt.Sprintf("(%s, %s of protobuf)", o, size), o.IsProtobuf
}

func (g Get) elementOf(kv *mvccpb.KeyValue) Key {
	k := Key{CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision, Version: kv.Version}
	k.Key, k.KeyBase64 = format.TextOrBinary(kv.Key)
	if !g.KeysOnly {
		k.Value, k.ValueBase64 = format.TextOrBinary(kv.Value)
	}
	if kv.Lease != 0 {
		k.Lease = fmt.Sprintf("%016x", kv.Lease)
	}
	return k
}

// escaped returns printable text as it is, and anything else as a quoted string, so that no two inputs look the same.
func escaped(b []byte) string {
	text := string(b)
	isPrintable := utf8.Valid(b) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
	if isPrintable && !strings.HasPrefix(text, `"`) {
		return text
	}
	return strconv.Quote(text)
}

// writeElement writes element number i of a JSON array, which may be too large for the memory. Flush repeats any error.
func writeElement[T Key | Change | Gap](w *bufio.Writer, i int, element T) error {
	var b bytes.Buffer
	_ = format.WriteJSON(&b, element) // these types can always be encoded
	if i > 0 {
		w.WriteString(", ")
	}
	_, err := w.Write(bytes.TrimSpace(b.Bytes()))
	return err
}

// printingQuietly is like exit.Printing, but ends the command with success if its reader, such as head, has had enough.
func printingQuietly(what string, err error) error {
	if errors.Is(err, syscall.EPIPE) {
		return exit.Silently(0)
	}
	return exit.Printing(what, err)
}
