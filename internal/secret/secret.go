// Package secret implements the secret that all hosts of a cluster share, and the certificate authority (CA) that is
// derived from it. Every host derives the same CA and signs its own certificates, so no signing service is needed.
// Package membercerts stores and renews those certificates.
//
// The text form of a secret and the derivation are stable formats, specified in docs/internals/trust.md.
//
// A secret file has one secret, or two during a rotation. A rotation has three steps: all members trust the CA of the
// new secret, then all sign their certificates with it, and finally all drop the old secret. A dropped secret is out of
// use for good, even if an old copy of the file brings it back. A Revocation proves that to other hosts.
package secret

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
	"unicode"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

const (
	family      = "elastic-etcd-"
	prefix      = family + "1-"
	keySize     = 32
	checksumLen = 3 // bytes; with this length, the base32 text needs no padding
)

// encoding uses neither capital letters nor digits that look like letters.
var encoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// Secret is 256 random bits. They are held by a closure, so that neither a log nor JSON can reveal them.
type Secret struct{ key func() []byte }

// New returns a new secret.
func New() Secret {
	key := make([]byte, keySize)
	rand.Read(key)
	return of(key)
}

func of(key []byte) Secret { return Secret{func() []byte { return key }} }

// Reveal returns the line that a secret file holds.
func (s Secret) Reveal() string {
	return prefix + encoding.EncodeToString(slices.Concat(s.key(), checksum(s.key())))
}

func checksum(key []byte) []byte {
	sum := sha256.Sum256(slices.Concat([]byte(prefix), key))
	return sum[:checksumLen]
}

// LooksLikeSecret reports whether a text contains a secret, as it does if someone passes the secret instead of its file name.
func LooksLikeSecret(text string) bool {
	_, rest, found := strings.Cut(text, prefix)
	return found && len(rest) > keySize && !strings.ContainsAny(rest[:keySize], "/.-")
}

// ErrNoSecret is wrapped by the error for a text that does not resemble a secret, such as a file that a crash has
// emptied. It does not offer a new secret, because the cluster of a member would not accept that.
var ErrNoSecret = errors.New("copy the cluster's secret from another host, or from your backup")

// Parse parses the text form of a secret. Its errors never quote the text.
func Parse(text string) (Secret, error) {
	text = strings.ToLower(text)
	encoded, known := strings.CutPrefix(text, prefix)
	want := encoding.EncodedLen(keySize + checksumLen)
	switch {
	case !known && laterFormat(text):
		return Secret{}, errors.New("the secret has a typing error in its prefix, or was created by a later version of elastic-etcd")
	case !known && len(text) > want && len(text) < want+2*len(prefix):
		return Secret{}, errors.New("the secret has a typing error: it must begin with " + prefix)
	case !known:
		return Secret{}, fmt.Errorf("this is not a secret, because it does not begin with %s: %w", prefix, ErrNoSecret)
	case len(encoded) != want:
		return Secret{}, fmt.Errorf("the secret has a typing error or is truncated: it has %d characters instead of %d", len([]rune(text)), len(prefix)+want)
	}

	raw, err := encoding.DecodeString(encoded)
	if err != nil || len(raw) != keySize+checksumLen || !bytes.Equal(raw[keySize:], checksum(raw[:keySize])) {
		return Secret{}, errors.New("the secret has a typing error: its checksum does not match")
	}

	return of(raw[:keySize]), nil
}

func laterFormat(text string) bool {
	rest, is := strings.CutPrefix(text, family)
	return is && len(rest) > 1 && rest[0] >= '2' && rest[0] <= '9' && rest[1] == '-'
}

// maxSecrets is enough for a rotation: the old one and the new one.
const maxSecrets = 2

// ReadFile returns the CAs of the secrets in a file, in its order.
func ReadFile(path string) (CAs, error) {
	if LooksLikeSecret(path) {
		return nil, errors.New("this is the secret itself, which other users can see in a command line or a variable: give the path of a file that contains it")
	}
	text, err := boundedfile.Read(path)
	if err != nil {
		return nil, err
	}

	syncIfRecent(path)
	return ParseFile(path, text)
}

// writebackTime is well above the half minute after which Linux writes a changed file to the disk by itself.
const writebackTime = 5 * time.Minute

// syncIfRecent syncs a file that the operator may just have copied. Otherwise a power cut could empty it after the
// cluster has begun to rely on its secret. It goes by the ctime, because a copy can keep the mtime of its original.
// A failure is ignored, because it must not keep etcd down.
func syncIfRecent(path string) {
	var stat unix.Stat_t
	if err := unix.Stat(path, &stat); err != nil || stat.Mode&unix.S_IFMT != unix.S_IFREG {
		return
	}
	if time.Since(time.Unix(stat.Ctim.Unix())) < writebackTime {
		_ = atomicfile.Sync(path)
	}
}

// ParseFile parses the content of a secret file, which has one secret per line. It tolerates the quotes, white space and
// encodings that editors, shells and vaults add. name is used in messages.
func ParseFile(name string, content []byte) (all CAs, err error) {
	text := string(boundedfile.Decode(content))
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n")
	for n, line := range lines {
		line, _, _ = strings.Cut(line, "#")
		for _, word := range splitSecrets(strings.Map(dropWrapping, line)) {
			s, err := Parse(word)
			if err != nil {
				return nil, fmt.Errorf("%s:%d: %w", name, n+1, err)
			}
			ca, err := s.CA()
			if err != nil {
				return nil, err
			}
			if !slices.ContainsFunc(all, func(other *CA) bool { return other.ID == ca.ID }) {
				all = append(all, ca)
			}
		}
	}

	switch {
	case len(all) == 0:
		return nil, fmt.Errorf("%s contains no secret: %w", name, ErrNoSecret)
	case len(all) > maxSecrets:
		return nil, fmt.Errorf("%s contains %d secrets, but must contain one, or two during a rotation", name, len(all))
	}

	return all, nil
}

// splitSecrets returns the secrets in a line without spaces. A line has two secrets if cat or tee appended one to a file
// without a final newline.
func splitSecrets(line string) []string {
	if strings.HasPrefix(line, prefix) {
		line = strings.ReplaceAll(line, prefix, " "+prefix)
	}
	return strings.Fields(line)
}

// dropWrapping drops white space, quotes and invisible characters such as a byte order mark. A secret never contains
// them.
func dropWrapping(r rune) rune {
	if unicode.IsSpace(r) || unicode.In(r, unicode.Cf, unicode.Quotation_Mark) || r == '`' {
		return -1
	}
	return r
}

// ErrExposed is wrapped by the error for a secret file that other users can read.
var ErrExposed = errors.New("other users can read the secret")

// CheckPrivate returns an error if users other than root and its owner can read a secret file.
func CheckPrivate(path string) error {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() { // a pipe has one reader
		return nil
	}
	others := info.Mode().Perm() & 0o044
	if info.Sys().(*syscall.Stat_t).Gid == 0 { // systemd's credentials have the group root
		others &^= 0o040
	}
	if others != 0 {
		return fmt.Errorf("%w in %s (mode %04o), which gives them full control of the cluster", ErrExposed, path, info.Mode().Perm())
	}
	return nil
}

// Source is the content of a secret file, and the name of that file in messages.
type Source struct {
	Name string
	CAs  CAs
}
