package bolt

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/internal/forge"
)

// setChecksum sets the checksum of a meta page.
func setChecksum(m []byte) {
	sum := fnv.New64a()
	_, _ = sum.Write(m[:56])
	byteOrder.PutUint64(m[56:], sum.Sum64())
}

const toOpen = "ELASTIC_ETCD_TEST_BOLT"

// TestMain also runs as a child process that opens files with bbolt and may crash. It prints a dot for
// each intact file, and exits at the first damaged one, because the state that bbolt leaves behind could
// cause a crash later.
func TestMain(m *testing.M) {
	paths := filepath.SplitList(os.Getenv(toOpen))
	if len(paths) == 0 {
		os.Exit(m.Run())
	}
	debug.SetMaxStack(8 << 20)
	for _, path := range paths {
		if !opensWhole(path) {
			os.Exit(1)
		}
		fmt.Print(".")
	}
}

func opensWhole(path string) bool {
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoFreelistSync: true})
	if err != nil {
		return false
	}
	// Open checks in the background, where a panic could come too late. Repeat the
	// check here.
	return db.View(func(tx *bolt.Tx) error {
		for err := range tx.Check() {
			return err
		}
		return nil
	}) == nil
}

// TestAsBbolt damages files in many ways, and compares Check with bbolt. Check must report no damage if bbolt opens
// the file, and must report damage if bbolt crashes. There is one exception: bbolt does not notice that a value lies
// outside its page until it reads that value.
func TestAsBbolt(t *testing.T) {
	files := 120
	if testing.Short() {
		files = 12 // about every second file needs a new child process
	}

	whole := large(t)
	random := rand.New(rand.NewPCG(1, 2))
	dir, paths, errs := t.TempDir(), []string{}, []error{}
	for i := range files {
		b := broken(random, whole)
		paths = append(paths, filepath.Join(dir, strconv.Itoa(i)))
		errs = append(errs, openAndCheck(b))
		if err := os.WriteFile(paths[i], b, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	died := 0
	for i, lives := range bboltOpens(t, paths) {
		if !lives {
			died++
		}
		if err := errs[i]; (err == nil) != lives && !errors.Is(err, errOutside) {
			t.Errorf("file %d: bbolt opens it: %v; we say: %v", i, lives, err)
		}
	}

	if died < files/6 || died > files*11/12 {
		t.Errorf("bbolt crashed on %d of %d files", died, files)
	}

	t.Logf("bbolt crashed on %d of %d files", died, files)
}

func openAndCheck(b []byte) error {
	f, err := Open(bytes.NewReader(b), int64(len(b)))
	if err != nil {
		return err
	}
	return f.Check(1 << 30)
}

// bboltOpens reports for each file whether bbolt opens it.
func bboltOpens(t *testing.T, paths []string) []bool {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var lives []bool
	for len(lives) < len(paths) {
		c := exec.CommandContext(ctx, os.Args[0])
		c.Env = append(os.Environ(), toOpen+"="+strings.Join(paths[len(lives):], string(filepath.ListSeparator)))
		dots, err := c.Output()
		if ctx.Err() != nil {
			t.Fatalf("bbolt hangs on file %d", len(lives)+len(dots))
		}
		lives = append(lives, slices.Repeat([]bool{true}, len(dots))...)
		if err != nil {
			lives = append(lives, false)
		}
	}

	return lives
}

// broken damages a copy of the file: it changes bytes, clears or swaps pages, or
// truncates it.
func broken(r *rand.Rand, whole []byte) []byte {
	b := bytes.Clone(whole)
	f, _ := Open(bytes.NewReader(b), int64(len(b)))
	used, size := int(f.limit)-2, int(f.pageSize)
	at := (2 + r.IntN(used)) * size
	switch r.IntN(6) {
	case 0: // the header
		b[at+r.IntN(headerSize)] ^= byte(1 + r.IntN(255))
	case 1: // among the elements
		b[at+headerSize+r.IntN(size/8)] ^= byte(1 + r.IntN(255))
	case 2: // anywhere
		b[at+r.IntN(size)] = byte(r.Int())
	case 3: // a page
		clear(b[at : at+size])
	case 4: // a sector
		clear(b[at+size/8*r.IntN(8):][:size/8])
	case 5: // another page
		copy(b[at:at+size], b[(2+r.IntN(used))*size:])
	}

	return b
}

func FuzzFile(f *testing.F) {
	small := paged(f, 1024, all(filled("members", 30, 40), filled("meta", 2, 8)))
	small = small[:opened(f, small).limit*1024]
	f.Add(small)
	random := rand.New(rand.NewPCG(3, 4))
	for range 20 {
		f.Add(broken(random, small))
	}

	for _, files := range forge.Real(f, "../testdata") {
		f.Add([]byte(files["member/snap/db"]))
	}

	f.Fuzz(func(t *testing.T, given []byte) {
		b := bytes.Clone(given)
		for at := 0; at+headerSize+metaSize <= len(b) && at <= 4096; at += 1024 {
			setChecksum(b[at+headerSize:]) // without a valid checksum, few files could be opened
		}

		file, err := Open(bytes.NewReader(b), int64(len(b)))
		if err != nil {
			return
		}

		_ = file.Check(1 << 24)
		_, _ = file.LastKey("key")
		n := 0
		_ = file.Each("members", func(k, v []byte) error {
			n += len(k) + len(v)
			return nil
		})

		if n > len(b) {
			t.Errorf("%d bytes in a file of %d", n, len(b))
		}
	})
}
