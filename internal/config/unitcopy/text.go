package unitcopy

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/sttts/elastic-etcd/contrib/systemd"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

// packagedBinary is the path that the embedded units have.
const packagedBinary = "/usr/bin/elastic-etcd"

// header begins the first line of a copy, and the checksum ends it. packaging/scripts/postinstall.sh reads it, too.
const header = "# elastic-etcd updates and removes this file, unless you edit it. sha256:"

// names returns the units and drop-ins that serve a member. It omits the discovery service, which must outlive a
// detach, and elastic-etcd.service, which is an alternative to the generator.
func names() (all []string) {
	// A walk of embedded files cannot fail.
	_ = fs.WalkDir(systemd.Units, systemd.UnitDir, func(file string, entry fs.DirEntry, _ error) error {
		name := strings.TrimPrefix(file, systemd.UnitDir+"/")
		isOmitted := name == "elastic-etcd.service" || strings.HasPrefix(name, "elastic-etcd-discovery.")
		if !entry.IsDir() && !isOmitted {
			all = append(all, name)
		}
		return nil
	})
	return all
}

// CanRun reports whether systemd accepts a path as the program of a command.
func CanRun(binary string) bool {
	isText := utf8.ValidString(binary) && !strings.ContainsFunc(binary, unicode.IsControl)
	return isText && !strings.ContainsAny(binary, `"'\`)
}

// programEscaper escapes the program of a command. systemd expands specifiers there, but no variables. A space is not
// quoted, because systemd 247 does not accept quotes together with a prefix such as "-".
var programEscaper = strings.NewReplacer("%", "%%", " ", `\x20`)

// unitText returns one of names for a binary.
func unitText(name, binary string) string {
	text, _ := systemd.Units.ReadFile(path.Join(systemd.UnitDir, name)) // names has listed it
	return strings.ReplaceAll(string(text), packagedBinary, programEscaper.Replace(binary))
}

func checksumOf(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

func withHeader(text string) []byte { return []byte(header + checksumOf(text) + "\n" + text) }

// state says who has written the file at the path of a copy.
type state int

const (
	missing state = iota
	foreign       // it has no header, or is a link such as a mask
	unedited
	edited
)

type file struct {
	state    state
	checksum string // from the header
}

func inspect(path string) file {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return file{state: missing}
	case err != nil || !info.Mode().IsRegular():
		return file{state: foreign}
	}

	content, _ := boundedfile.Read(path) // a file that cannot be read is left alone
	before, rest, hasHeader := strings.Cut(string(content), header)
	checksum, text, _ := strings.Cut(rest, "\n")
	switch {
	case !hasHeader:
		return file{state: foreign}
	case before == "" && checksum == checksumOf(text):
		return file{unedited, checksum}
	}

	return file{edited, checksum}
}
