package etcdconf

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"
	"github.com/sttts/elastic-etcd/internal/sys/account"
)

// Launch is the way from a unit's ExecStart= to etcd.
type Launch int

// The ways.
const (
	NoUnit    Launch = iota
	Direct           // etcd is the program, or follows one such as env or nice
	Shell            // sh -c runs etcd
	Script           // a script or another program
	Container        // podman, docker or nerdctl, also in a script
)

// indirect reports whether etcd's command line is not that of the unit.
func (l Launch) indirect() bool { return l == Script || l == Container }

// launchOf returns how a unit starts etcd and which arguments etcd gets, as far as its command
// alone shows that.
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
	if i := slices.IndexFunc(words, isEtcd); i == 0 || (i > 0 && !strings.HasPrefix(words[i-1], "--")) {
		return Direct, words[i+1:]
	}
	return Script, words[1:]
}

func isEtcd(word string) bool {
	return !strings.Contains(word, "=") && slices.Contains([]string{"etcd", "etcd2"}, filepath.Base(word))
}

// files reads the scripts and environment files on the way to etcd.
type files struct {
	user      User   // who reads them at a start
	own       string // the environment file of a decision
	onlyRoots bool   // leave out those that another user can change

	readsOwn  bool    // a script or a container reads that file
	strangers []error // for each file that was left out
}

// read reads with the rights of the unit's user, who may have chosen the path.
func (f *files) read(path string, own []byte) (content []byte, err error) {
	if path == f.own {
		f.readsOwn = true
		return own, nil
	}
	if _, err := os.Stat(path); err != nil {
		return nil, err
	}
	if err := boundedfile.OnlyRoot("/", path); f.onlyRoots && err != nil {
		f.strangers = append(f.strangers, err)
		return nil, err
	}
	reader, err := f.user.Account()
	if err != nil { // systemd makes the user at the start
		reader = account.Account{UID: 65534, GID: 65534}
	}
	err = reader.Do(func() (err error) {
		content, err = boundedfile.Read(path)
		return err
	})
	return content, err
}

// follow returns the ways in which etcd may start if the unit has these variables, and the
// environment file of a decision has this content. A wrapper that cannot be followed is taken to
// pass everything on, and its start keeps the doubt.
func (c Config) follow(environ map[string]string, own []byte) []launch.Start {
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
	for _, command := range c.unit.Before {
		service.Before = append(service.Before, expand(command))
	}
	starts := launch.Follow(service)
	for i, s := range starts {
		if !s.Opaque {
			continue
		}
		s.Dir, s.Env = service.Dir, map[string]launch.Value{}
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

// readStarts sets the launch, and the settings on which all ways to start etcd agree.
func (c *Config) readStarts() {
	if c.Launch, _ = launchOf(c.unit, c.process); c.Launch == NoUnit {
		c.values = c.variablesOfUnit()
		return
	}
	starts := c.follow(c.process.Environ, nil)
	c.start, c.values = starts[0], c.settingsOf(starts[0])
	for _, s := range starts {
		others := c.settingsOf(s)
		maps.DeleteFunc(c.values, func(flag string, v Value) bool { return v.Text != others[flag].Text || !launch.Known(v.Text) })
		for _, a := range parseFlags(s.Args) {
			c.flags[a.name] = a.value
		}
		switch {
		case s.Container != nil:
			c.Launch = Container
		case c.Launch != Container && (s.Opaque || s.At.File != ""):
			c.Launch = Script
		}
	}
	if c.Get("force-new-cluster") == "" { // at most a branch has it, which may be for emergencies
		delete(c.flags, "force-new-cluster")
	}
	// What the unit says of the member still holds where etcd's own view is unknown or cut off.
	for flag, v := range c.variablesOfUnit() {
		if _, set := c.values[flag]; !set && slices.Contains(identity, flag) {
			c.values[flag] = v
		}
	}
}

// identity are the settings that say which member etcd is.
var identity = []string{"name", "data-dir", "wal-dir", "initial-advertise-peer-urls"}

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

// onHost returns where a path that etcd uses is on the host. If a container has it elsewhere, it is
// not known, and the result is the path as it stands.
func (c Config) onHost(s launch.Start, path string) (onHost string, known bool) {
	isRelative := path != "" && !filepath.IsAbs(path)
	if isRelative && s.Dir != "" && launch.Known(s.Dir) {
		path = filepath.Join(s.Dir, path)
	}
	path = c.unit.Path(path)
	if onHost, visible := s.Container.HostPath(path); visible && launch.Known(onHost) {
		return onHost, true
	}
	return path, false
}

// runsAs returns the user that sudo, a container or the like gives etcd, or else that of the unit.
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

// Program returns the file that can be asked for etcd's version, "" if there is none.
func (c Config) Program() string { return cmp.Or(c.program, c.unit.Program()) }

// Executed returns what systemd executes by the unit's own ExecStart=: etcd, or whatever starts it.
func (c Config) Executed() string {
	if len(c.unit.Command) == 0 {
		return ""
	}
	return c.unit.Command[0]
}

// ImageVersion returns the release that the tag of etcd's image names, "" for none.
func (c Config) ImageVersion() string { return c.imageVersion }

// Strangers has an error for each script or file on the way to etcd that another user can change.
func (c Config) Strangers() []error { return c.strangers }
