package secret

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"unicode"

	"github.com/sttts/elastic-etcd/boundedfile"
)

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
	return ParseFile(path, text)
}

// ParseFile parses the content of a secret file, which has one secret per line. It tolerates the quotes, white space and
// encodings that editors, shells and vaults add. name is used in messages.
func ParseFile(name string, content []byte) (all CAs, err error) {
	text := string(content)
	if strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff") { // UTF-16, from PowerShell's ">"
		text = strings.ReplaceAll(text[2:], "\x00", "")
	}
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
		return nil, fmt.Errorf("%s contains no secret: create one with elastic-etcd secret new", name)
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
