package snapfile

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"filippo.io/age/armor"
	"go.etcd.io/bbolt"

	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
)

// The sample was written by snapshot save from etcd 3.6, and is never rewritten. Its key protects
// nothing else.
const (
	sampleFile = "../backup/testdata/etcd-20261226T110047Z-cdf818194e3a8c32-r2.db.age"
	sampleKey  = "../backup/testdata/identity.txt"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func fileWith(t *testing.T, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// openSample returns the plain content of the sample.
func openSample(t *testing.T) ([]byte, Snapshot) {
	t.Helper()
	temp := t.TempDir()
	f, s, err := Source{Path: sampleFile, Identities: must(ReadIdentities([]string{sampleKey})), TempDir: temp}.Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if named := must(os.ReadDir(temp)); len(named) > 0 {
		t.Errorf("a kill would leave %v", named)
	}
	return must(io.ReadAll(io.NewSectionReader(f, 0, s.Size))), s
}

func TestSampleOpens(t *testing.T) {
	plain, s := openSample(t)
	if !s.Encrypted || s.Cluster == nil || s.Revision != 2 || len(s.Members) != 1 || !bytes.Contains(plain, []byte("sample-value")) {
		t.Errorf("%+v", s)
	}
}

// grown returns the snapshot with an added value that is large enough to fill several chunks of the age format.
func grown(t *testing.T, plain []byte) []byte {
	t.Helper()
	db := must(bbolt.Open(fileWith(t, plain[:len(plain)-sha256.Size]), 0, &bbolt.Options{NoSync: true}))
	defer db.Close()
	var b bytes.Buffer
	err := errors.Join(
		db.Update(func(tx *bbolt.Tx) error {
			return must(tx.CreateBucket([]byte("fill"))).Put([]byte("k"), make([]byte, 3*chunkSize))
		}),
		db.View(func(tx *bbolt.Tx) error { _, err := tx.WriteTo(&b); return err }))

	if err != nil {
		t.Fatal(err)
	}

	hash := sha256.Sum256(b.Bytes())
	return append(b.Bytes(), hash[:]...)
}

func encrypted(plain []byte, to ...age.Recipient) ([]byte, age.Identity) {
	var b bytes.Buffer
	w, key, err := encrypt(&b, to)
	must(must(w, err).Write(plain))
	must(0, w.Close())
	return b.Bytes(), key
}

func armored(binary []byte) []byte {
	var b bytes.Buffer
	w := armor.NewWriter(&b)
	must(w.Write(binary))
	must(0, w.Close())
	return b.Bytes()
}

func flipped(b []byte, at int) []byte {
	b = bytes.Clone(b)
	b[at] ^= 1
	return b
}

// TestFaultsAreNamed reads each file by its path, and from standard input.
func TestFaultsAreNamed(t *testing.T) {
	id, other := must(agekeys.NewClassic()), must(agekeys.NewClassic())
	plain, _ := openSample(t)
	small, _ := encrypted(plain, id.Recipient())
	large, _ := encrypted(grown(t, plain), id.Recipient())
	foreign, _ := encrypted(plain, other.Recipient())
	both, _ := encrypted(plain, other.Recipient(), id.Recipient())
	header := len(must(age.ExtractHeader(bytes.NewReader(large))))
	text := armored(large)
	for name, c := range map[string]struct {
		file []byte
		want error
	}{
		"plain":                     {plain, nil},
		"large":                     {large, nil},
		"second recipient":          {both, nil},
		"armored":                   {text, nil},
		"armored, from Windows":     {slices.Concat([]byte("\ufeff"), bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n"))), nil},
		"for another key":           {foreign, errWrongIdentity},
		"cut in the header":         {small[:header/2], errTruncated},
		"cut after the header":      {small[:header], errTruncated},
		"cut in the only chunk":     {small[:len(small)/2], errTruncated},
		"cut by a byte":             {large[:len(large)-1], errTruncated},
		"cut by a page":             {large[:len(large)-4096], errTruncated},
		"cut after a chunk":         {large[:header+nonceSize+chunkSize+tagSize], errTruncated},
		"cut armor":                 {text[:len(text)/2], errTruncated},
		"flipped in the first line": {flipped(small, 1), errChanged},
		"flipped in the MAC":        {flipped(small, header-10), errChanged},
		"flipped in the only chunk": {flipped(small, len(small)/2), errChanged},
		"flipped in the first":      {flipped(large, 1000), errChanged},
		"flipped in the middle":     {flipped(large, len(large)/2), errChanged},
		"flipped in the last":       {flipped(large, len(large)-1), errChanged},
		"flipped in the armor":      {flipped(text, len(text)/2), errChanged},
		"longer":                    {append(bytes.Clone(large), '\n'), errChanged},
	} {
		stdin := must(os.Open(fileWith(t, c.file)))
		for _, path := range []string{stdin.Name(), "-"} {
			_, err := Source{Path: path, Stdin: stdin, Identities: []age.Identity{id}, TempDir: t.TempDir()}.Check(t.Context())
			if !errors.Is(err, c.want) {
				t.Errorf("%s, as %s: %v, and not %v", name, path, err, c.want)
			}
		}
		stdin.Close()
	}

	if _, err := (Source{Path: sampleFile}).Check(t.Context()); !errors.Is(err, ErrNoIdentity) {
		t.Errorf("without an identity: %v", err)
	}
}

// TestCheckedWithoutIdentity: the host that encrypts a snapshot still notices damage in it.
func TestCheckedWithoutIdentity(t *testing.T) {
	plain, _ := openSample(t)
	for _, to := range []age.Recipient{must(agekeys.NewClassic()).Recipient(), must(age.GenerateHybridIdentity()).Recipient()} {
		for sound, content := range map[bool][]byte{true: plain, false: flipped(plain, len(plain)/2)} {
			file, key := encrypted(content, to, to)
			f := must(os.Open(fileWith(t, file)))
			if _, err := CheckWritten(f, key, nil); (err == nil) != sound {
				t.Errorf("%T, intact %t: %v", to, sound, err)
			}
			f.Close()
		}
	}
}

func TestKeys(t *testing.T) {
	id := must(agekeys.NewClassic())
	secret, public := id.String(), id.Recipient().String()
	saved := func(key string) string { return fileWith(t, []byte("\ufeff# mine\r\n\r\n  "+key+" # in the safe\r\n")) }
	if keys, err := (Recipients{public + ", " + saved(public), public + " " + public}).Read(); len(keys) != 4 {
		t.Errorf("%d recipients: %v", len(keys), err)
	}

	utf16 := fileWith(t, []byte("\xff\xfe"+strings.Join(strings.Split(secret+"\r\n", ""), "\x00")+"\x00"))
	if keys, err := ReadIdentities([]string{saved(secret), utf16}); len(keys) != 2 {
		t.Errorf("%d identities: %v", len(keys), err)
	}

	identity := func(file string) error { _, err := ReadIdentities([]string{file}); return err }
	for i, c := range []struct {
		err  error
		want string
	}{
		{Recipients{secret}.Check(), "is a secret key"},
		{Recipients{public + " " + strings.ToLower(secret)}.Check(), "is a secret key"},
		{Recipients{saved(secret)}.Check(), "line 3: it is a secret key"},
		{Recipients{public[:len(public)-1]}.Check(), "mistyped"},
		{Recipients{saved("")}.Check(), "contains no key"},
		{Recipients{""}.Check(), "is empty"},
		{Recipients{public, must(age.GenerateHybridIdentity()).Recipient().String()}.Check(), "post-quantum"},
		{identity(secret), "not the secret key itself"},
		{identity(saved(public)), "is a public key"},
		{identity(saved(secret + "Q")), "mistyped"},
	} {
		if c.err == nil || !strings.Contains(c.err.Error(), c.want) || strings.Contains(strings.ToUpper(c.err.Error()), secret[20:40]) {
			t.Errorf("case %d, %q: %v", i, c.want, c.err)
		}
	}
}
