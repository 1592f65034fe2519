package etcdproc

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

const unitDir = "/etc/systemd/system"

// description marks a unit that came from these steps, so that they name the same file when they are printed again.
const description = "Description=etcd (formerly started without a unit)"

// unitLines returns the lines of a unit that runs the command.
func (c command) unitLines() []string {
	lines := []string{
		"[Unit]", description, "Wants=network-online.target", "After=network-online.target",
		"[Service]", "Type=notify", "User=" + c.user, "Group=" + c.group,
	}
	if len(c.groups) > 0 {
		lines = append(lines, "SupplementaryGroups="+strings.Join(c.groups, " "))
	}

	lines = append(lines, "WorkingDirectory="+strings.ReplaceAll(c.dir, "%", "%%"))
	for _, assignment := range c.env {
		lines = append(lines, "Environment="+unitWord(assignment))
	}

	var start strings.Builder
	start.WriteString("ExecStart=" + c.program)
	for _, arg := range c.args {
		start.WriteString(" " + unitWord(strings.ReplaceAll(arg, "$", "$$")))
	}
	return append(lines, start.String(), "Restart=on-failure", "LimitNOFILE=65536", "[Install]", "WantedBy=multi-user.target")
}

var plainWord = lazyregexp.New(`^[A-Za-z0-9._:@/,=+-]+$`)

// unitWord quotes a word as systemd.syntax(7) describes, and escapes specifiers. The result is printable.
func unitWord(word string) string {
	if plainWord().MatchString(word) {
		return word
	}

	var quoted strings.Builder
	needsHex := !isPrintable(word)
	for _, b := range []byte(word) {
		switch {
		case b == '%':
			quoted.WriteString("%%")
		case b == '"' || b == '\\':
			quoted.Write([]byte{'\\', b})
		case needsHex && (b < ' ' || b > '~'):
			fmt.Fprintf(&quoted, `\x%02x`, b)
		default:
			quoted.WriteByte(b)
		}
	}
	return `"` + quoted.String() + `"`
}

// fitsUnquoted reports whether a path can be the value of a setting for which systemd knows no quotes.
func fitsUnquoted(path string) bool {
	return isPrintable(path) && !strings.HasSuffix(path, " ") && !strings.HasSuffix(path, `\`)
}

func isPrintable(text string) bool { return utf8.ValidString(text) && format.Printable(text) == text }

// freeUnitName returns etcd.service, or another name if the host has such a unit already.
func freeUnitName(root string) string {
	name := generator.DefaultUnit
	for n := 1; isTaken(root, name); n++ {
		name = fmt.Sprintf("etcd-%d.service", n)
	}
	return name
}

func isTaken(root, unit string) bool {
	if text, _ := os.ReadFile(filepath.Join(root, unitDir, unit)); strings.Contains(string(text), description) {
		return false
	}

	paths := []string{"/etc/init.d/" + strings.TrimSuffix(unit, ".service")}
	for _, prefix := range []string{"/etc", "/run", "/usr/local/lib", "/usr/lib", "/lib"} {
		paths = append(paths, prefix+"/systemd/system/"+unit, prefix+"/systemd/system/"+unit+".d")
	}

	for _, path := range paths {
		if _, err := os.Lstat(filepath.Join(root, path)); err == nil {
			return true
		}
	}
	return false
}

// whyCopyBinary returns why a unit cannot use the binary where it is, or "".
func whyCopyBinary(program string) string {
	switch {
	case program == "": // the file at that path may be a version that cannot read the data
		return "the file has been deleted or replaced since etcd started"
	case strings.HasPrefix(program, "/tmp/") || strings.HasPrefix(program, "/var/tmp/"):
		return format.Printable(program) + " is in a temporary directory"
	case !plainWord().MatchString(program):
		return "its path has special characters"
	}
	return ""
}
