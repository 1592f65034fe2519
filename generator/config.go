package generator

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// configDirs hold the configuration, in ascending priority.
var configDirs = [...]string{"usr/lib/elastic-etcd", "run/elastic-etcd", "etc/elastic-etcd"}

// ConfigName is the name of the main configuration file. Only the copy in the directory with the highest
// priority is read. After it, the files ConfigName.d/*.conf of all directories are read, sorted by name.
const ConfigName = "elastic-etcd.conf"

// Config is the configuration of a host. systemd reads the same files as
// EnvironmentFile=.
type Config struct {
	Files []string          // in the order in which systemd must read them
	Vars  map[string]string // variables of all files: see VariablesOf
	Lines []Assignment      // the assignments of all files, in order
	Slips []Slip            // lines that are valid, but that systemd probably does not read as their author intended
	// Lost reports that systemd would drop settings, because it cannot read or parse a file. It is false if systemd
	// would skip only the invalid lines.
	Lost bool
}

// Assignment is one line of the configuration.
type Assignment struct {
	File        string
	Line        int
	Name, Value string
}

// VariablesOf returns the variables that these lines set. The last assignment wins, unless it is an empty switch.
func VariablesOf(lines []Assignment) map[string]string {
	vars := map[string]string{}
	for _, l := range lines {
		if !environ.IsEmptySwitch(l.Name, l.Value) {
			vars[l.Name] = l.Value
		}
	}
	return vars
}

// Configured reports whether there is a configuration.
func (c Config) Configured() bool { return len(c.Files) > 0 }

// ReadConfig reads the configuration below a root directory. The error lists every invalid line, and every
// path that cannot be read or that a user other than root can modify. Even with an error, the Config
// contains whatever could be read.
func ReadConfig(root string) (Config, error) {
	root = filepath.Join("/", root) // not the working directory
	var c Config
	files, err := configFiles(root)
	c.Lost = err != nil
	errs := []error{err}
	for _, file := range files {
		errs = append(errs, checkOnlyRootCanModify(root, file), c.read(filepath.Join(root, file)))
		c.Files = append(c.Files, "/"+file)
	}

	c.Vars = VariablesOf(c.Lines)
	return c, errors.Join(errs...)
}

// checkOnlyRootCanModify returns an error if a user other than root can modify a configuration file. That
// is unsafe because the configuration can name commands that run as root.
func checkOnlyRootCanModify(root, file string) error {
	err := boundedfile.OnlyRoot(root, file)
	if c, ok := errors.AsType[*boundedfile.Changeable](err); ok {
		return fmt.Errorf("%w, but root runs commands from the configuration: %s", c, c.Mend)
	}
	return err
}

// configFiles lists the files to read: the main file, then the drop-in files sorted by name. A symlink to
// /dev/null masks files that have the same name and a lower priority.
func configFiles(root string) ([]string, error) {
	var files []string
	var errs []error
	pieces := map[string]string{}
	for _, dir := range configDirs {
		main := filepath.Join(dir, ConfigName)
		if there, err := checkExists(filepath.Join(root, main)); there || err != nil {
			files = []string{main}
			errs = append(errs, err)
		}
		names, err := confFilesIn(filepath.Join(root, dir, ConfigName+".d"))
		errs = append(errs, err, checkLink(filepath.Join(root, dir)), checkLink(filepath.Join(root, dir, ConfigName+".d")))
		for _, name := range names {
			pieces[name] = filepath.Join(dir, ConfigName+".d", name)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(pieces)) {
		files = append(files, pieces[name])
	}

	return withoutMasked(root, files), errors.Join(errs...)
}

func confFilesIn(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	var names []string
	for _, e := range entries {
		if match, _ := filepath.Match("*.conf", e.Name()); match {
			names = append(names, e.Name())
		}
	}
	return names, err
}

func withoutMasked(root string, files []string) []string {
	var kept []string
	for _, f := range files {
		if !isMask(filepath.Join(root, f)) {
			kept = append(kept, f)
		}
	}
	return kept
}

// isMask reports whether a path is a link to /dev/null, which hides files of the same name
// with a lower priority.
func isMask(path string) bool {
	target, err := os.Readlink(path)
	return err == nil && target == os.DevNull
}

// checkLink returns an error for a dangling symlink. Its target may be on a disk that is not mounted, so
// the host must not be treated as if it had no configuration.
func checkLink(path string) error {
	target, notLink := os.Readlink(path)
	if _, err := os.Stat(path); notLink == nil && errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is a link to %s, which does not exist: restore that, or remove the link", path, target)
	}
	return nil
}

// checkExists does not follow links. Unlike fspath.Exists, it returns an error if it cannot examine the path.
func checkExists(path string) (bool, error) {
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// assignmentStart matches the start of an assignment that systemd, a shell and this parser all interpret
// in the same way.
var assignmentStart = lazyregexp.New(`^(ELASTIC_ETCD_[A-Z0-9_]+|ETCD_[A-Z0-9_]+)=`)

// maxLine is the maximum length of a configuration line, in bytes.
const maxLine = 64 << 10

// maxSettings limits the lines of a file that are neither empty nor comments. Each can cost a message with a suggestion.
const maxSettings = 4096

// read adds the NAME=value lines of a file. Only variables of elastic-etcd and etcd, and the settings of a bucket, are
// allowed, because a misspelled name would have no effect.
func (c *Config) read(path string) error {
	content, err := boundedfile.Read(path)
	if err != nil {
		c.Lost = true
		return cmp.Or(checkLink(path), err)
	}

	before := len(c.Lines)
	err = c.parse(path, content)
	if err != nil && dropsLines(string(content), c.Lines[before:]) {
		c.Lost = true
	}
	return err
}

// dropsLines reports whether the invalid lines of a file make systemd ignore the whole file, or one of the
// valid assignments in it.
func dropsLines(content string, good []Assignment) bool {
	loaded := parseEnvFile(content, false)
	return len(loaded) == 0 || slices.ContainsFunc(good, func(l Assignment) bool {
		_, set := loaded[l.Name]
		return !set
	})
}

// DraftConfigBelow is like DraftConfig, but reads the other files below a root directory, as ReadConfig
// does.
func DraftConfigBelow(root, path, text string) (Config, error) {
	root = filepath.Join("/", root) // not the working directory
	var c Config
	files, err := configFiles(root)
	errs := []error{err, c.parse(path, []byte(text))}
	for _, file := range files {
		if filepath.Base(filepath.Dir(file)) == ConfigName+".d" {
			errs = append(errs, checkOnlyRootCanModify(root, file), c.read(filepath.Join(root, file)))
			c.Files = append(c.Files, "/"+file)
		}
	}

	c.Vars = VariablesOf(c.Lines)
	return c, errors.Join(errs...)
}

func (c *Config) parse(path string, content []byte) error {
	var errs []error
	lines := bufio.NewScanner(bytes.NewReader(content))
	lines.Buffer(nil, maxLine)
	for n, settings := 1, 0; lines.Scan(); n++ {
		found, err := readLine(lines.Text())
		if err != nil || len(found) > 0 {
			settings++
		}
		if settings > maxSettings {
			return fmt.Errorf("%s: it has more than %d settings, which is the limit", path, maxSettings)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s:%d: %w", path, n, err))
			continue
		}
		for _, v := range found {
			c.Lines = append(c.Lines, Assignment{path, n, v.name, v.value})
		}
	}

	if err := lines.Err(); err != nil {
		errs = append(errs, fmt.Errorf("%s: %w", path, err))
	}

	if len(errs) == 0 { // otherwise the same line could be reported twice
		c.Slips = appendSyntaxErrors(c.Slips, path, string(content))
	}

	return errors.Join(errs...)
}

// syntaxErrors returns an error for each Slip that is certainly a mistake.
func (c Config) syntaxErrors() error {
	var errs []error
	for _, s := range c.Slips {
		if !s.Doubtful {
			errs = append(errs, s)
		}
	}
	return errors.Join(errs...)
}

// readLine reads the assignment of a line, if there is one. An assignment must not
// continue on the next line, because systemd would read the next line differently.
func readLine(line string) ([]variable, error) {
	if strings.Contains(line, "\x00") {
		return nil, errors.New("the line has a NUL byte, so systemd would ignore the whole file: save it as UTF-8, not as UTF-16")
	}

	line = strings.TrimRight(line, "\r")
	if isCommentAfterBOM(line) {
		return nil, nil
	}

	var p envParser
	p.read(line)
	switch p.state {
	case inCommentEscape:
		return nil, errors.New("the comment ends with a backslash: remove it, because some versions of systemd would ignore the next line")
	case beforeValue, inValue:
		p.end()
	case beforeName, inComment:
	default:
		return nil, notAssignment(line)
	}

	return p.found, checkLine(line, p.found)
}

// isCommentAfterBOM reports whether a line consists of a byte order mark and, optionally, a comment.
// systemd parses such a line as a variable with an invalid name and ignores it, which is harmless unless
// the value continues on the next line.
func isCommentAfterBOM(line string) bool {
	rest, marked := strings.CutPrefix(line, "\ufeff")
	if !marked || strings.Contains(rest, "\r") {
		return false
	}
	var p envParser
	p.read(line + "\n")
	rest = strings.TrimLeft(rest, " \t")
	blankOrComment := rest == "" || rest[0] == '#' || rest[0] == ';'
	return blankOrComment && p.state == beforeName && isText(line)
}

// checkLine rejects variables that belong to neither etcd nor elastic-etcd, and lines with several
// assignments. The latter can occur because systemd also ends a line at a carriage return.
func checkLine(line string, found []variable) error {
	line = strings.TrimLeft(line, " \t")
	blankOrComment := line == "" || line[0] == '#' || line[0] == ';'
	name, _, _ := strings.Cut(line, "=")
	isAssignment := assignmentStart().MatchString(line) || environ.IsConnectionSetting(name)
	losesBackslash := len(found) == 1 && strings.Contains(line, `\`) && !strings.Contains(found[0].value, `\`)

	switch {
	case len(found) == 0 && blankOrComment:
		return nil
	case environ.IsBucketKey(name):
		return fmt.Errorf("%s would be passed on to etcd: move the keys to /etc/elastic-etcd/bucket-credentials, in the format of ~/.aws/credentials", name)
	case len(found) != 1 || !isAssignment:
		return notAssignment(line)
	case found[0].name == "ELASTIC_ETCD_UNIT" && losesBackslash:
		return errors.New(`systemd removes the backslash from ELASTIC_ETCD_UNIT: put the name in single quotes, as in ELASTIC_ETCD_UNIT='etcd\x2dmain.service'`)
	case !isText(found[0].value):
		return errors.New("the line is not UTF-8, so systemd would ignore the whole file")
	}

	return nil
}

// notAssignment returns the error for a line that is not a valid assignment. The error does not quote the
// line, which may contain part of a password.
func notAssignment(line string) error {
	if strings.HasPrefix(line, "\ufeff") {
		return errors.New("the file starts with a byte order mark: save it as UTF-8 without BOM")
	}
	if strings.Contains(line, "\r") {
		return errors.New("a carriage return ends a line here: save the file with line feeds, and keep each NAME=value on one line")
	}
	if strings.HasPrefix(line, "export ") {
		return errors.New(`systemd ignores a line with "export": remove that word`)
	}

	return errors.New("the line is not ELASTIC_ETCD_NAME=value or ETCD_NAME=value on one line")
}
