package snapfile

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// filler simulates an endless stream. It fails if no limit has stopped the copy.
type filler struct{ read int }

func (f *filler) Read(p []byte) (int, error) {
	if f.read += len(p); f.read > 2*unusedPages {
		return 0, errors.New("it was read without a limit")
	}
	return copy(p, bytes.Repeat([]byte("x"), len(p))), nil
}

func TestEndlessStreams(t *testing.T) {
	id, other := must(agekeys.NewClassic()), must(agekeys.NewClassic())
	plain, _ := openSample(t)
	padded := slices.Concat(plain, make([]byte, unusedPages+headSize))
	sealed, _ := encrypted(padded, id.Recipient())
	foreign, _ := encrypted(plain, other.Recipient())
	garbage, _ := encrypted(bytes.Repeat([]byte("x"), headSize), id.Recipient())
	for name, c := range map[string]struct {
		start []byte
		want  error
	}{
		"text":               {nil, errNoSnapshot},
		"an empty disk":      {make([]byte, headSize), errNoDatabase},
		"a snapshot":         {plain, errTooLong},
		"encrypted":          {sealed, errTooLong},
		"armored":            {armored(sealed), errTooLong},
		"a header of age":    {sealed[:1000], errChanged},
		"a line of age":      {[]byte(binaryStart), errChanged},
		"a line of armor":    {[]byte(armorStart + "\n"), errChanged},
		"a gzip bomb":        {gzipped(padded), errTooLong},
		"a zstd bomb":        {zstded(padded), errTooLong},
		"empty gzip members": {bytes.Repeat(gzipped(nil), headSize/10), errTooLong},
		"for another key":    {foreign, errWrongIdentity},
		"decrypts to a text": {garbage, errNoSnapshot},
	} {
		in := input{Identities: []age.Identity{id}, TempDir: t.TempDir()}
		if err := in.spoolStream(io.MultiReader(bytes.NewReader(c.start), &filler{})); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, and not %v", name, err, c.want)
		}
	}
}

// claiming returns a snapshot whose meta pages state another number of pages.
func claiming(plain []byte, pages uint64) []byte {
	plain = bytes.Clone(plain)
	for _, meta := range [][]byte{plain[16:], plain[4096+16:]} {
		binary.NativeEndian.PutUint64(meta[40:], pages)
		sum := fnv.New64a()
		sum.Write(meta[:56])
		binary.NativeEndian.PutUint64(meta[56:], sum.Sum64())
	}
	return plain
}

func TestStreamLargerThanTheDisk(t *testing.T) {
	plain, _ := openSample(t)
	in := input{TempDir: t.TempDir()}
	err := in.spoolStream(io.MultiReader(bytes.NewReader(claiming(plain, 1<<63)), &filler{}))
	if exit.Code(err) != joiner.ExitNotNow || !strings.Contains(err.Error(), "can spare") {
		t.Error(err)
	}
}

// TestLongStreams: a database may be larger than unusedPages, and a copy of member/snap/db may be larger than the pages
// that it uses.
func TestLongStreams(t *testing.T) {
	id := must(agekeys.NewClassic())
	plain, _ := openSample(t)
	const used = unusedPages + 8<<20
	db := make([]byte, used+16<<20)
	copy(db, claiming(plain[:len(plain)-sha256.Size], used/4096))
	sealed, _ := encrypted(db, id.Recipient())
	for i, stream := range [][]byte{db, sealed, armored(sealed)} {
		in := input{Identities: []age.Identity{id}, TempDir: t.TempDir()}
		if err := in.spoolStream(bytes.NewReader(stream)); err != nil || in.content.Size() != int64(len(db)) {
			t.Errorf("stream %d: %v", i, err)
		}
		in.close()
	}
}

func TestSignalEndsTheWaitForAWriter(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "fifo")
	must(0, syscall.Mkfifo(fifo, 0o600))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, _, err := (Source{Path: fifo}).Open(ctx); exit.Code(err) != joiner.ExitNotNow {
		t.Error(err)
	}
}

func TestEncryptedCopyReadsAtAnyOffset(t *testing.T) {
	plain := bytes.Repeat([]byte("secret value "), 400)
	f := must(os.Create(fileWith(t, nil)))
	defer f.Close()
	encrypted := newEncryptedFile(f)
	size := must(io.Copy(io.NewOffsetWriter(encrypted, 0), iotest.HalfReader(bytes.NewReader(plain))))
	if err := iotest.TestReader(io.NewSectionReader(encrypted, 0, size), plain); err != nil {
		t.Error(err)
	}
	if bytes.Contains(must(os.ReadFile(f.Name())), []byte("secret")) {
		t.Error("the copy is plain")
	}
}

func TestOnlyAMatchingDigestReplacesTheCheck(t *testing.T) {
	content, _ := openSample(t)
	intact := Sum(content)
	content[len(content)-1]++
	for digest, isDamage := range map[string]bool{"": true, intact: true, Sum(content): false} {
		_, err := Source{Path: fileWith(t, content), SHA256: digest, TrustsDigest: true}.Check(t.Context())
		if IsDamage(err) != isDamage {
			t.Errorf("with the digest %q: got %v", digest, err)
		}
	}
}
