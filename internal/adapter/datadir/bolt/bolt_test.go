package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/internal/forge"
)

// made creates a database without a freelist, as etcd does, applies the change, and returns the file's content.
func made(t testing.TB, change func(tx *bolt.Tx) error) []byte {
	t.Helper()
	return paged(t, 4096, change)
}

func paged(t testing.TB, size int, change func(tx *bolt.Tx) error) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoFreelistSync: true, NoSync: true, PageSize: size})
	if err == nil {
		err = errors.Join(db.Update(change), db.Close())
	}

	if err != nil {
		t.Fatal(err)
	}

	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	return b
}

// filled adds n keys of size bytes each to a bucket.
func filled(name string, n, size int) func(*bolt.Tx) error {
	return func(tx *bolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists([]byte(name))
		for i := 0; i < n && err == nil; i++ {
			err = b.Put(fmt.Appendf(nil, "key%06d", i), bytes.Repeat([]byte{byte(i)}, size))
		}
		return err
	}
}

// all combines changes.
func all(changes ...func(*bolt.Tx) error) func(*bolt.Tx) error {
	return func(tx *bolt.Tx) error {
		for _, change := range changes {
			if err := change(tx); err != nil {
				return err
			}
		}
		return nil
	}
}

// large returns a database with every kind of page: branches, leaves, overflow pages,
// and inline, empty and nested buckets.
func large(t testing.TB) []byte {
	return made(t, all(filled("key", 3000, 40), filled("big", 5, 20000), filled("meta", 2, 8), filled("empty", 0, 0), func(tx *bolt.Tx) error {
		_, err := tx.Bucket([]byte("key")).CreateBucket([]byte("nested"))
		return err
	}))
}

func opened(t testing.TB, b []byte) *File {
	t.Helper()
	f, err := Open(bytes.NewReader(b), int64(len(b)))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestEach(t *testing.T) {
	b := large(t)
	f := opened(t, b)
	for bucket, want := range map[string]int{"key": 3000, "big": 5, "meta": 2, "empty": 0, "none": 0, "nested": 0} {
		n := 0
		err := f.Each(bucket, func(k, v []byte) error {
			if string(k) != fmt.Sprintf("key%06d", n) || len(v) == 0 || v[0] != byte(n) || v[len(v)-1] != byte(n) {
				t.Errorf("%s: key %d is %q with %d bytes", bucket, n, k, len(v))
			}
			n++
			return nil
		})
		if err != nil || n != want {
			t.Errorf("%s: %d keys, %v; want %d", bucket, n, err, want)
		}
	}

	if v, err := f.Get("big", "key000004"); err != nil || len(v) != 20000 {
		t.Errorf("got %d bytes, %v", len(v), err)
	}

	if v, err := f.Get("meta", "none"); err != nil || v != nil {
		t.Errorf("no key: %q, %v", v, err)
	}

	for bucket, want := range map[string]string{"key": "nested", "big": "key000004", "meta": "key000001", "empty": "", "none": ""} {
		if last, err := f.LastKey(bucket); err != nil || string(last) != want {
			t.Errorf("%s: the last key is %q, %v; want %q", bucket, last, err, want)
		}
	}

	if err := f.Check(1 << 30); err != nil {
		t.Error(err)
	}

	if err := f.Check(8 << 10); !errors.Is(err, ErrTooMuch) {
		t.Errorf("a small budget: %v", err)
	}
}

// TestReal: the databases of real etcd servers pass the check.
func TestReal(t *testing.T) {
	for version, files := range forge.Real(t, "../testdata") {
		if version[0] == '2' {
			continue // no database
		}
		n, f := 0, opened(t, []byte(files["member/snap/db"]))
		if err := errors.Join(f.Check(1<<30), f.Each("members", func(_, _ []byte) error { n++; return nil })); err != nil || n != 3 {
			t.Errorf("%s: %d members, %v", version, n, err)
		}
	}
}

// TestNewestMeta: the newer meta page is used, unless it is incomplete. In that case the older one is used.
func TestNewestMeta(t *testing.T) {
	b := made(t, filled("one", 1, 1))
	newest := opened(t, b).Tx()
	page := int64(newest % 2 * 4096)
	b[page+headerSize+20] ^= 1
	f := opened(t, b)
	if f.Tx() != newest-1 {
		t.Errorf("transaction %d, want %d", f.Tx(), newest-1)
	}
	if v, err := f.Get("one", "key000000"); err != nil || v != nil {
		t.Errorf("of the transaction before: %q, %v", v, err)
	}
}

func TestOpenErrors(t *testing.T) {
	b := large(t)
	for name, c := range map[string]struct {
		b    []byte
		want string
	}{
		"empty":         {nil, errNoMeta.Error()},
		"text":          {[]byte(strings.Repeat("text", 5000)), errNoMeta.Error()},
		"zeros":         {make([]byte, 1<<16), errNoMeta.Error()},
		"one page":      {b[:4096], "less than two pages"},
		"metas only":    {b[:8192], "but more pages"},
		"cut by a page": {b[:(opened(t, b).limit-1)*4096], "but more pages"},
		"no meta whole": {append(make([]byte, 8192), b[8192:]...), errNoMeta.Error()},
	} {
		if _, err := Open(bytes.NewReader(c.b), int64(len(c.b))); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}

// TestCycle: a branch that refers to itself or to a parent is an error.
func TestCycle(t *testing.T) {
	for _, far := range []bool{false, true} {
		b := large(t)
		f := opened(t, b)
		root, branch := findBranch(t, f)
		to := branch
		if far {
			to = root
		}
		byteOrder.PutUint64(b[branch*f.pageSize+headerSize+8:], to)
		f = opened(t, b)
		if err := f.Check(1 << 30); err == nil || !strings.Contains(err.Error(), "two pages refer to page") && !strings.Contains(err.Error(), "out of order") {
			t.Errorf("far %v: check: %v", far, err)
		}
		if err := f.Each("key", func(_, _ []byte) error { return nil }); err == nil || !strings.Contains(err.Error(), "two pages refer to") {
			t.Errorf("far %v: each: %v", far, err)
		}
	}
}

// findBranch returns the root page of all buckets and the branch page of bucket "key".
func findBranch(t *testing.T, f *File) (root, branch uint64) {
	t.Helper()
	p, _, err := f.walker(1 << 30).find("key")
	if err != nil || !p.isBranch() {
		t.Fatalf("no branch: %v", err)
	}
	return f.root, p.id
}

// counting counts the bytes that are read.
type counting struct {
	io.ReaderAt
	n int
}

func (c *counting) ReadAt(b []byte, at int64) (int, error) {
	c.n += len(b)
	return c.ReaderAt.ReadAt(b, at)
}

// TestLargeValues: bbolt puts four values of etcd's largest requests into one leaf. They are
// checked without being read.
func TestLargeValues(t *testing.T) {
	b := made(t, filled("key", 4, 10<<20))
	r := &counting{ReaderAt: bytes.NewReader(b)}
	f, err := Open(r, int64(len(b)))
	if err != nil {
		t.Fatal(err)
	}

	if err := f.CheckAll(int64(len(b))); err != nil {
		t.Error(err)
	}

	if last, err := f.LastKey("key"); err != nil || string(last) != "key000003" {
		t.Errorf("the last key is %q, %v", last, err)
	}

	if r.n > 1<<20 {
		t.Errorf("read %d bytes", r.n)
	}

	copy(b[bytes.LastIndex(b, []byte("key000003")):], "key000000")
	if err := f.CheckAll(int64(len(b))); err == nil || !strings.Contains(err.Error(), "out of order") {
		t.Errorf("a wrong key behind 30 MB of values: %v", err)
	}
}

// TestDepth uses a tree that is far deeper than any real one.
func TestDepth(t *testing.T) {
	b := forged(1000, func(id uint64) page {
		p := page{id: id, b: make([]byte, 4096)}
		byteOrder.PutUint64(p.b, id)
		byteOrder.PutUint16(p.b[8:], branchPage)
		byteOrder.PutUint16(p.b[10:], 1)
		byteOrder.PutUint64(p.b[headerSize+8:], id+1)
		return p
	})

	f := opened(t, b)
	if err := f.Check(1 << 30); err == nil || !strings.Contains(err.Error(), "more than 64 levels") {
		t.Errorf("check: %v", err)
	}

	if _, err := f.Get("members", "x"); err == nil || !strings.Contains(err.Error(), "more than 64 levels") {
		t.Errorf("get: %v", err)
	}
}

// forged returns a file with this number of pages and a valid meta page. The root is
// page 2.
func forged(pages uint64, make2 func(id uint64) page) []byte {
	b := make([]byte, pages*4096)
	m := b[headerSize:]
	byteOrder.PutUint32(m, magic)
	byteOrder.PutUint32(m[4:], version)
	byteOrder.PutUint32(m[8:], 4096)
	byteOrder.PutUint64(m[16:], 2)
	byteOrder.PutUint64(m[32:], noFreelist)
	byteOrder.PutUint64(m[40:], pages)
	setChecksum(m)
	for id := uint64(2); id < pages; id++ {
		copy(b[id*4096:], make2(id).b)
	}

	return b
}
