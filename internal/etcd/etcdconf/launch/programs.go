package launch

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	shells  = []string{"sh", "bash", "dash", "ash", "ksh"}
	engines = []string{"docker", "podman", "nerdctl"}
	// transparentPrograms run a command from their arguments with an unchanged environment.
	transparentPrograms = strings.Fields(`catatonit cgexec choom chrt command dumb-init flock ionice nice nohup numactl
		prlimit runcon sdnotify-proxy setsid stdbuf strace systemd-cat systemd-inhibit taskset time timeout tini`)
	// userSwitchingPrograms do the same as another user.
	userSwitchingPrograms = []string{"chpst", "gosu", "setpriv", "setuidgid", "su-exec"}
	// etcdName matches the server, also with a version or an architecture in its name.
	etcdName = regexp.MustCompile(`^etcd([-_.]?(v?\d.*|server|bin|real|amd64|arm64|linux.*))?$`)
)

// spawn simulates a program in a child process of s.
func (sim *simulator) spawn(s state, words []string) []state {
	return sim.inChild(s, func(s state) []state { return sim.run(s, words) })
}

// run simulates a program that replaces the process s.
func (sim *simulator) run(s state, words []string) []state {
	if len(words) == 0 || !sim.enter() {
		return s.finish(unknownStatus)
	}
	defer sim.leave()

	sim.spend(len(s.vars) * entryBytes)
	s.vars = s.environ()
	s.funcs = nil
	s.allExport = false
	name := filepath.Base(words[0])
	args := words[1:]
	switch {
	case slices.Contains(shells, name):
		return sim.shell(s, words)
	case slices.Contains(engines, name):
		return sim.engine(s, name, args)
	case name == "docker-compose" || name == "podman-compose":
		return sim.engine(s, strings.TrimSuffix(name, "-compose"), append([]string{"compose"}, args...))
	case name == "env":
		return sim.env(s, args)
	case name == "sudo" || name == "sudo-rs":
		return sim.sudo(s, words[0], args)
	case name == "su" || name == "runuser":
		return sim.su(s, name, args)
	case slices.Contains(userSwitchingPrograms, name):
		return sim.switchUser(s, name, args)
	case slices.Contains(transparentPrograms, name) && !(name == "command" && slices.Contains(args, "-v")):
		return sim.run(s, s.commandIn(args))
	}

	if output, known := sim.utility(&s, name, args); known {
		sim.spend(len(output))
		s.print(output)
		return s.finish(unknownStatus)
	}

	return sim.program(s, words)
}

// program simulates a script, or records a start of etcd if the program is etcd.
func (sim *simulator) program(s state, words []string) []state {
	path := s.lookPath(words[0])
	if interpreter := interpreterOf(path); len(interpreter) > 0 {
		if s.container != nil {
			path = words[0]
		}
		return sim.run(s, slices.Concat(interpreter, []string{path}, words[1:]))
	}

	target, _ := filepath.EvalSymlinks(path)
	isEtcd := etcdName.MatchString(filepath.Base(words[0])) || etcdName.MatchString(filepath.Base(target))
	if isEtcd && !slices.Contains(words, "--version") && !slices.Contains(words, "-version") {
		sim.starts = append(sim.starts, s.start(path, words[1:]))
		s.created = s.created || s.container != nil
	}

	s.print(Unknown + "\n")
	return s.finish(unknownStatus)
}

func (s *state) start(program string, args []string) Start {
	if s.container != nil {
		program = ""
	}

	for i, arg := range args {
		isValue := i > 0 && strings.HasPrefix(args[i-1], "-") && !strings.Contains(args[i-1], "=")
		if name, _, _ := strings.Cut(arg, "="); !Known(name) && !isValue {
			s.uncertainf("passes arguments to etcd that are known only at run time")
		}
	}

	env := map[string]Value{}
	for name, v := range s.environ() {
		env[name] = Value{Text: v.Str, At: v.at, Inherited: v.inherited}
	}

	return Start{
		Program:     program,
		Args:        args,
		At:          s.at,
		Env:         env,
		Dir:         s.dir,
		User:        s.user,
		Container:   s.container,
		Barrier:     s.barrier,
		Uncertainty: s.uncertainty,

		NeedsEnvCommand: s.needsEnvCommand,
	}
}

// systemPath is the PATH of a service.
const systemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// lookPath returns the file of a program on the host, "" if it is unknown.
func (s *state) lookPath(name string) string {
	if strings.Contains(name, "/") {
		if path, visible := s.container.HostPath(s.abs(name)); visible && Known(path) {
			return path
		}
		return ""
	}
	for _, dir := range filepath.SplitList(s.vars["PATH"].Str + ":" + systemPath) {
		if path := filepath.Join(dir, name); s.container == nil && filepath.IsAbs(path) && executable(path) {
			return path
		}
	}
	return ""
}

func executable(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
}

// interpreterOf returns the words of a script's #! line, nil for any other file.
func interpreterOf(path string) []string {
	if !executable(path) {
		return nil
	}

	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()

	head, _ := io.ReadAll(io.LimitReader(f, 256))
	line, _, _ := strings.Cut(string(head), "\n")
	if line, isScript := strings.CutPrefix(line, "#!"); isScript {
		return strings.Fields(line)
	}

	return nil
}

// commandIn finds the command in the arguments of a program such as nice, without knowing that program's options.
// In "systemd-cat -t etcd etcd", the first "etcd" is only a name.
func (s *state) commandIn(args []string) []string {
	isCommand := func(word string) bool {
		name := filepath.Base(word)
		if strings.HasPrefix(word, "-") {
			return false
		}
		if _, err := os.Stat(s.abs(word)); strings.Contains(word, "/") && s.container == nil && err == nil {
			return executable(s.abs(word))
		}
		return etcdName.MatchString(name) || slices.Contains(slices.Concat(shells, engines), name) || executable(s.lookPath(word))
	}

	for i, word := range args {
		isName := word == "etcd" && slices.ContainsFunc(args[i+1:], func(later string) bool { return filepath.Base(later) == "etcd" && isCommand(later) })
		if isCommand(word) && !isName {
			return args[i:]
		}
	}

	return nil
}

func (sim *simulator) shell(s state, words []string) []state {
	options, args := parseOptions(words[1:], takesValue("-o", "-O"))
	s.allExport = options.has("-a") || slices.Contains(options.values("-o"), "allexport")
	if len(args) == 0 {
		return s.finish(unknownStatus)
	}

	if options.has("-c") {
		if s.args = args[1:]; len(s.args) == 0 {
			s.args = words[:1]
		}
		return sim.script(s, args[0], "")
	}

	content, err := sim.file(&s, args[0])
	if err != nil {
		sim.problem = cmp.Or(sim.problem, err)
		return s.finish(unknownStatus)
	}

	s.args = args
	return sim.script(s, content, s.abs(args[0]))
}

func (sim *simulator) env(s state, args []string) []state {
	options, args := parseOptions(args, takesValue("-u", "--unset", "-C", "--chdir"))
	if options.has("-i", "--ignore-environment", "-") {
		s.drop("env -i", "remove -i")
	}

	s.unsetAll(options.values("-u", "--unset"))
	s.dir = s.abs(options.last("-C", "--chdir"))
	if args = s.assignments(args); len(args) > 0 {
		return sim.run(s, args)
	}

	listing := s.listing()
	sim.spend(len(listing))
	s.print(listing)
	return s.finish(succeeded)
}

// assignments applies the NAME=value words before a command, and returns the command.
func (s *state) assignments(args []string) []string {
	mayAssign := func(word string) bool { return strings.Contains(word, "=") || word == Unknown }
	for ; len(args) > 0 && mayAssign(args[0]); args = args[1:] {
		s.declareWord(args[0], true)
	}
	return args
}

// switchUser simulates setpriv, gosu and similar programs.
func (sim *simulator) switchUser(s state, name string, args []string) []state {
	options, args := parseOptions(args, takesValue("-u", "--reuid", "--regid", "--groups"))
	if options.has("--reset-env") {
		s.drop(name+" --reset-env", "remove --reset-env")
	}
	s.user = options.last("-u", "--reuid")
	if name != "setpriv" && name != "chpst" && len(args) > 0 {
		s.user = args[0]
		args = args[1:]
	}
	return sim.run(s, s.commandIn(args))
}

// su simulates su and runuser, whose options may also come after the user name.
func (sim *simulator) su(s state, name string, args []string) []state {
	valued := takesValue("-c", "--command", "-u", "--user", "-g", "--group", "-G", "-s", "--shell", "-w")
	options, args := parseOptions(args, valued)
	if s.user = options.last("-u", "--user"); s.user != "" {
		return sim.run(s, args)
	}

	s.user = "root"
	if len(args) > 0 {
		more, _ := parseOptions(args[1:], valued)
		s.user = args[0]
		options = append(options, more...)
	}

	if options.has("-", "-l", "--login") {
		s.drop(name+" with a login shell", "remove its option -, -l or --login", strings.Split(options.last("-w"), ",")...)
	}

	return sim.run(s, []string{"sh", "-c", options.last("-c", "--command")})
}

// option is an option of a program, such as -e NAME or --env=NAME.
type option struct{ name, value string }

type options []option

// parseOptions splits arguments as getopt does, and stops at the first argument that is not an option.
func parseOptions(args []string, valued func(name string) bool) (found options, rest []string) {
	for len(args) > 0 && strings.HasPrefix(args[0], "-") {
		word := args[0]
		args = args[1:]
		if word == "--" {
			break
		}
		name, value, assigned := strings.Cut(word, "=")
		if !strings.HasPrefix(word, "--") { // -itv DIR is -i -t -v DIR
			for ; len(word) > 2 && word[2] != '=' && !valued(word[:2]); word = "-" + word[2:] {
				found = append(found, option{name: word[:2]})
			}
			end := min(2, len(word))
			name = word[:end]
			value = strings.TrimPrefix(word[end:], "=")
			assigned = len(word) > end
		}
		if !assigned && valued(name) && len(args) > 0 {
			value = args[0]
			args = args[1:]
		}
		found = append(found, option{name, value})
	}

	return found, args
}

func takesValue(names ...string) func(string) bool {
	return func(name string) bool { return slices.Contains(names, name) }
}

// values returns the values of an option that has any of these names.
func (o options) values(names ...string) (values []string) {
	for _, each := range o {
		if slices.Contains(names, each.name) {
			values = append(values, each.value)
		}
	}
	return values
}

func (o options) has(names ...string) bool {
	values := o.values(names...)
	return len(values) > 0 && values[len(values)-1] != "false"
}

// last returns the value of the last occurrence of an option, or "" if there is none.
func (o options) last(names ...string) string {
	values := o.values(names...)
	if len(values) == 0 {
		return ""
	}
	return values[len(values)-1]
}
