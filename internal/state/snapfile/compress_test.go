package snapfile

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func gzipped(content []byte) []byte {
	var b bytes.Buffer
	w := must(gzip.NewWriterLevel(&b, gzip.BestSpeed))
	must(w.Write(content))
	must(0, w.Close())
	return b.Bytes()
}

func zstded(content []byte) []byte {
	return must(zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))).EncodeAll(content, nil)
}

func zipped(files ...[]byte) []byte {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	must(w.Create("backup/"))
	for i, content := range files {
		must(must(w.Create(fmt.Sprint("backup/", i))).Write(content))
	}
	must(0, w.Close())
	return b.Bytes()
}

func tarred(content []byte) []byte {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	must(0, w.WriteHeader(&tar.Header{Name: "etcd.db", Size: int64(len(content))}))
	must(w.Write(content))
	must(0, w.Close())
	return b.Bytes()
}

// sources returns each way in which a file can arrive.
func sources(t *testing.T, file []byte, id age.Identity) map[string]Source {
	t.Helper()
	stdin := must(os.Open(fileWith(t, file)))
	t.Cleanup(func() { stdin.Close() })
	download := func(context.Context) (io.ReadCloser, int64, error) {
		return io.NopCloser(bytes.NewReader(file)), int64(len(file)), nil
	}

	all := map[string]Source{"file": {Path: stdin.Name()}, "pipe": {Path: "-", Stdin: stdin}, "object": {Object: &Object{Open: download}}}
	if header, err := age.ExtractHeader(bytes.NewReader(file)); err == nil {
		all["signed object"] = Source{Object: &Object{Open: download, Digest: &Digest{Size: int64(len(file)), SHA256: Sum(file), HeaderSHA256: Sum(header)}}}
	}

	for way, s := range all {
		s.Identities, s.TempDir = []age.Identity{id}, t.TempDir()
		all[way] = s
	}

	return all
}

func contentOf(f *os.File) []byte {
	return must(io.ReadAll(io.NewSectionReader(f, 0, must(f.Stat()).Size())))
}

func TestLayersStackInAnyOrder(t *testing.T) {
	id := must(agekeys.NewClassic())
	sample, _ := openSample(t)
	plain := slices.Clip(grown(t, sample))
	seal := func(b []byte) []byte { file, _ := encrypted(b, id.Recipient()); return file }
	for compression, pack := range map[string]func([]byte) []byte{
		"gzip": func(b []byte) []byte { return slices.Concat(gzipped(b[:100]), gzipped(b[100:])) },
		"zstd": zstded,
		"zip":  func(b []byte) []byte { return zipped([]byte("settings"), b, nil) },
	} {
		for order, file := range map[string][]byte{
			"alone": pack(plain), "before age": seal(pack(plain)), "after age": pack(seal(plain)),
			"before armor": armored(seal(pack(plain))), "after armor": pack(armored(seal(plain))),
		} {
			t.Run(compression+" "+order, func(t *testing.T) {
				for way, source := range sources(t, file, id) {
					f, s, err := source.Open(t.Context())
					if err != nil {
						t.Fatalf("%s: %v", way, err)
					}
					if !bytes.Equal(contentOf(f), plain) {
						t.Errorf("%s: the content differs", way)
					}
					f.Close()
					got, want := fmt.Sprint(s.Compression, s.CompressedSize, s.Size, s.Encrypted), fmt.Sprint(compression, len(file), len(plain), order != "alone")
					if got != want {
						t.Errorf("%s: %s, and not %s", way, got, want)
					}
				}

				for way, source := range sources(t, file, id) {
					in := input{Source: source}
					if _, err := in.check(t.Context()); err != nil {
						t.Fatalf("%s: %v", way, err)
					}
					if readable := bytes.Contains(contentOf(in.file), []byte("sample-value")); readable != (order == "alone") {
						t.Errorf("%s: the copy for a check is readable: %t", way, readable)
					}
					in.close()
				}
			})
		}
	}
}

func TestFaultsOfContainersAreNamed(t *testing.T) {
	id := must(agekeys.NewClassic())
	plain, _ := openSample(t)
	seal := func(b []byte) []byte { file, _ := encrypted(b, id.Recipient()); return file }
	cut := func(b []byte) []byte { return b[:len(b)-5] }
	lastFlipped := func(b []byte) []byte { return flipped(b, len(b)-1) }
	padding := make([]byte, unusedPages+headSize)
	for name, c := range map[string]struct {
		file []byte
		want string
	}{
		"cut gzip":           {cut(gzipped(plain)), "gzip, and is truncated"},
		"cut zstd":           {cut(zstded(plain)), "zstd, and is truncated"},
		"cut zip":            {cut(zipped(plain)), "zip archive that is truncated"},
		"cut gzip over age":  {cut(gzipped(seal(plain))), "gzip, and is truncated"},
		"cut age over gzip":  {cut(seal(gzipped(plain))), "its end is missing or damaged"},
		"cut before gzip":    {gzipped(cut(plain)), "does not end with a hash"},
		"damaged gzip":       {lastFlipped(gzipped(plain)), "gzip, and is damaged"},
		"damaged zstd":       {lastFlipped(zstded(plain)), "zstd, and is damaged"},
		"damaged before":     {zstded(lastFlipped(plain)), "does not match its hash"},
		"nothing":            {gzipped(nil), "it is empty"},
		"text":               {gzipped([]byte("Error: context deadline exceeded")), "contains no etcd database"},
		"twice":              {gzipped(gzipped(plain)), "gzip twice"},
		"tar":                {tarred(seal(plain)), "is a tar archive"},
		"tar.gz":             {gzipped(tarred(plain)), "is a tar archive"},
		"zip of none":        {zipped([]byte("text")), "contains no snapshot"},
		"zip of two":         {zipped(plain, seal(plain)), `both "backup/0" and "backup/1"`},
		"zip bomb":           {zipped(slices.Concat(plain, padding)), "much longer"},
		"zip of many":        {zipOfLongNames(), "too many files"},
		"zeros":              {zstded(padding[:headSize]), "not those of a database"},
		"a forged size":      {gzipped(slices.Concat(claiming(plain, maxUnpacked/4096+1), padding[:bufferSize])), "the limit is 16 GiB"},
		"a window of 256 MB": {[]byte("\x28\xb5\x2f\xfd\x00\x90\x01\x00\x00"), "more than 128 MiB of memory"},
	} {
		for way, source := range sources(t, c.file, id) {
			if _, err := source.Check(t.Context()); exit.Code(err) != joiner.ExitNeedsHuman || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s, as %s: %v, and not %q", name, way, err, c.want)
			}
		}
	}
}

func zipOfLongNames() []byte {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for range 100 {
		must(w.Create(strings.Repeat("x", maxZipListing/100)))
	}
	must(0, w.Close())
	return b.Bytes()
}

func TestOutputOfRealTools(t *testing.T) {
	plain, _ := openSample(t)
	for command, want := range map[string]string{
		"gzip": "", "zstd": "", "zstd --long": "", "pzstd -c": "", "zip": "",
		"zip -P word - -": "with a password", "xz": "compressed with xz", "bzip2": "compressed with bzip2",
	} {
		t.Run(command, func(t *testing.T) {
			words := strings.Fields(command)
			cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
			if cmd.Err != nil {
				t.Skipf("NOT TESTED: %v", cmd.Err)
			}
			cmd.Stdin = bytes.NewReader(plain)
			_, err := Source{Path: fileWith(t, must(cmd.Output())), TempDir: t.TempDir()}.Check(t.Context())
			if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%v, and not %q", err, want)
			}
		})
	}
}
