package etcdconf

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// Launch says how a unit's ExecStart= starts etcd.
type Launch int

// The kinds of Launch.
const (
	NoUnit    Launch = iota
	Direct           // the program is etcd, or a launcher such as env or nice that runs etcd
	Shell            // sh -c runs etcd
	Script           // a script or another program
	Container        // podman, docker or nerdctl, which a script may run
)

// isIndirect reports whether etcd's command line is built by something other than the unit.
func (l Launch) isIndirect() bool { return l == Script || l == Container }

// launchOf returns how a unit starts etcd and which arguments etcd receives, judging only by the unit's command.
func launchOf(u generator.Unit, p generator.Process) (Launch, []string) {
	words := p.Words
	switch {
	case len(words) == 0:
		return NoUnit, nil
	case len(words) == 3 && slices.Contains([]string{"sh", "bash", "dash"}, filepath.Base(words[0])) && words[1] == "-c":
		inShell := generator.Split(os.Expand(words[2], func(name string) string { return p.Environ[name] }))
		if i := slices.IndexFunc(inShell, isEtcd); i >= 0 && u.Program() != words[0] {
			return Shell, inShell[i+1:]
		}
		return Script, nil
	}

	i := indexOfEtcd(words)
	isOptionValue := i > 0 && strings.HasPrefix(words[i-1], "--")
	if i >= 0 && !isOptionValue {
		return Direct, words[i+1:]
	}

	return Script, words[1:]
}

// userOption matches the options with which sudo and similar programs name a user or a group.
var userOption = lazyregexp.New(`^(-[A-Za-z]*[ug]|--user|--group)$`)

// indexOfEtcd returns where a command names the program etcd, and not its user, or -1.
func indexOfEtcd(words []string) int {
	for i, word := range words {
		if isUser := i > 0 && word == "etcd" && userOption().MatchString(words[i-1]); isEtcd(word) && !isUser {
			return i
		}
	}
	return -1
}

func isEtcd(word string) bool {
	return !strings.Contains(word, "=") && slices.Contains([]string{"etcd", "etcd2"}, filepath.Base(word))
}

// files reads the scripts and environment files that are involved in starting etcd.
type files struct {
	user         User   // the user who reads them when the unit starts
	decisionFile string // the environment file to which elastic-etcd writes its decision
	onlyTrusted  bool   // skip the files that a user other than root can change

	readsDecisionFile bool    // a script or a container reads decisionFile
	untrusted         []error // the reason for each file that was skipped
}

// read reads a file with the permissions of the unit's user, because that user may have chosen the path. For
// decisionFile it returns own, the content that the file is assumed to have.
func (f *files) read(path string, own []byte) (content []byte, err error) {
	if path == f.decisionFile {
		f.readsDecisionFile = true
		return own, nil
	}

	if _, err := os.Stat(path); err != nil {
		return nil, err
	}

	if err := boundedfile.OnlyRoot("/", path); f.onlyTrusted && err != nil {
		f.untrusted = append(f.untrusted, err)
		return nil, err
	}

	reader, err := f.user.Account()
	if err != nil { // systemd allocates the user at each start
		reader = account.Account{UID: 65534, GID: 65534}
	}

	err = reader.Do(func() (err error) {
		content, err = boundedfile.Read(path)
		return err
	})

	return content, err
}

// possibleStarts returns the ways in which etcd may be started if the unit has the variables environ, and
// elastic-etcd's environment file has the content own. A wrapper that cannot be analyzed is assumed to pass
// everything on, and its Start records why that is uncertain.
func (c Config) possibleStarts(environ map[string]string, own []byte) []launch.Start {
	p := generator.Process{Environ: environ}
	expand := func(command []string) (words []string) {
		for _, word := range command {
			words = append(words, p.Expand(word)...)
		}
		return words
	}

	p.Words = expand(c.unit.Command)
	service := launch.Service{Command: p.Words, Env: environ, Dir: c.unit.Path(".")}
	service.Read = func(path string) ([]byte, error) { return c.files.read(path, own) }
	service.CanAddEnvCommand = c.canAddEnvCommand
	for _, command := range c.unit.Before {
		service.Before = append(service.Before, expand(command))
	}

	starts := launch.Simulate(service)
	for i, s := range starts {
		if !s.Opaque {
			continue
		}
		s.Dir = service.Dir
		s.Env = map[string]launch.Value{}
		for name, text := range environ {
			s.Env[name] = launch.Value{Text: text, Inherited: true}
		}
		if s.Container == nil {
			_, s.Args = launchOf(c.unit, p)
		}
		starts[i] = s
	}

	return starts
}

// readStarts sets c.Launch, and the settings that are the same in all possible starts of etcd.
func (c *Config) readStarts() {
	if c.Launch, _ = launchOf(c.unit, c.process); c.Launch == NoUnit {
		c.values = c.variablesOfUnit()
		return
	}

	starts := c.possibleStarts(c.process.Environ, nil)
	c.start, c.values = starts[0], c.settingsOf(starts[0])
	for _, s := range starts {
		others := c.settingsOf(s)
		maps.DeleteFunc(c.values, func(flag string, v Value) bool { return v.Text != others[flag].Text || !launch.Known(v.Text) })
		for _, a := range parseFlags(s.Args) {
			c.flags[a.name] = a.value
		}
		viaScript := s.Opaque || s.At.File != ""
		switch {
		case s.Container != nil:
			c.Launch = Container
		case c.Launch != Container && viaScript:
			c.Launch = Script
		}
	}

	if c.Get("force-new-cluster") == "" { // only some branches of a script may set it, perhaps for emergencies
		delete(c.flags, "force-new-cluster")
	}

	// The unit's variables still identify the member if it is unknown what etcd receives, or if the variables do
	// not reach etcd.
	for flag, v := range c.variablesOfUnit() {
		if _, set := c.values[flag]; !set && slices.Contains(identityFlags, flag) {
			c.values[flag] = v
		}
	}
}

// identityFlags are the settings that say which member etcd is.
var identityFlags = []string{"name", "data-dir", "wal-dir", "initial-advertise-peer-urls"}

func (c Config) variablesOfUnit() map[string]Value {
	values := map[string]Value{}
	for name, text := range c.process.Environ {
		if flag, is := flagOf(name); is {
			values[flag] = Value{Text: text, From: Variable, Place: c.placeInUnit(name)}
		}
	}
	return values
}

func (c Config) placeInUnit(variable string) string {
	if c.unit.Name == "" {
		return cmp.Or(c.process.Files[variable], "the environment")
	}
	return cmp.Or(c.process.Files[variable], "Environment= of "+c.unit.Name)
}

// settingsOf returns the flags and variables of one start.
func (c Config) settingsOf(s launch.Start) map[string]Value {
	place := func(at launch.Place) string { return cmp.Or(at.File, "ExecStart= of "+c.unit.Name) }
	values := map[string]Value{}
	for name, v := range s.Env {
		if flag, is := flagOf(name); is && v.Inherited {
			values[flag] = Value{Text: v.Text, From: Variable, Place: c.placeInUnit(name)}
		} else if is {
			values[flag] = Value{Text: v.Text, From: Variable, Place: place(v.At)}
		}
	}

	for _, a := range parseFlags(s.Args) {
		values[a.name] = Value{Text: a.value, From: Flag, Place: place(s.At)}
	}

	return values
}

// onHost translates a path that etcd uses to a path on the host. If etcd runs in a container and the host path
// cannot be determined, known is false and the path is returned untranslated.
func (c Config) onHost(s launch.Start, path string) (onHost string, known bool) {
	isRelative := path != "" && !filepath.IsAbs(path)
	isInUnitsDir := s.Container == nil && filepath.IsAbs(s.Dir) && s.Dir == c.unit.WorkingDirectory
	if isRelative && s.Dir != "" && launch.Known(s.Dir) && !isInUnitsDir {
		path = filepath.Join(s.Dir, path)
	}
	path = c.unit.Path(path)
	if onHost, visible := s.Container.HostPath(path); visible && launch.Known(onHost) {
		return onHost, true
	}
	return path, false
}

// runsAs returns the user to which sudo, a container or a similar wrapper switches for etcd. If there is none, it
// returns the unit's user.
func (c Config) runsAs() User {
	name, group, _ := strings.Cut(c.start.User, ":")
	_, err := strconv.Atoi(name)
	namedInImage := c.Launch == Container && err != nil // an image has its own user names
	if name == "" || !launch.Known(name) || namedInImage {
		return c.User
	}

	if !launch.Known(group) {
		group = ""
	}

	if _, err := account.Lookup(name, group, nil); err != nil {
		return c.User
	}

	return User{Name: name, Group: group}
}

// Program returns the etcd binary that can be run with --version, "" if there is none.
func (c Config) Program() string { return cmp.Or(c.program, c.unit.Program()) }

// ExecutedProgram returns the program that the unit's own ExecStart= names: etcd, or the wrapper that starts it.
func (c Config) ExecutedProgram() string {
	if len(c.unit.Command) == 0 {
		return ""
	}
	return c.unit.Command[0]
}

// ImageVersion returns the release that the tag of etcd's image names, "" for none.
func (c Config) ImageVersion() string { return c.imageVersion }

// UntrustedFiles returns an error for each script or file that is involved in starting etcd, and that a user other than
// root can change.
func (c Config) UntrustedFiles() []error { return c.untrustedFiles }
