// Package etcdproc finds the etcd servers among this host's processes. For one that has no systemd unit of its own,
// it says how to get one. Only root can inspect the processes of other users, and only outside a Landlock sandbox.
package etcdproc

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/sys/proc"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// Server is a process that runs an etcd server.
type Server struct {
	PID int
	// Unit is the system service that contains the process, or "" if it is in a scope, such as a login session.
	Unit string
	// Program is the path of the binary. It is empty if that path does not lead to the running binary on this host,
	// as in a container or after an update.
	Program string

	proc        proc.Process
	args        []string // without the program
	argsErr     error    // why args is not known
	launcher    string   // the name of an ancestor that starts other programs too, such as cron
	isMember    bool     // and not a gateway or a proxy
	isContainer bool
	isPod       bool
	isReadable  bool // this process may inspect it
}

// HasOwnUnit reports whether the process runs in a service that exists for it, perhaps through a script.
func (s Server) HasOwnUnit() bool {
	return s.Unit != "" && s.starter() == "" && !loginUnit().MatchString(s.Unit)
}

// starter names what has evidently started the process and may do so again, such as cron, or is empty.
func (s Server) starter() string {
	if sharedUnit().MatchString(s.Unit) {
		return s.Unit
	}
	return s.launcher
}

// InContainer reports whether the process has another root directory than this host.
func (s Server) InContainer() bool { return s.isContainer || s.isPod }

var (
	etcdName = lazyregexp.New(`^etcd([-_]?v?[0-9][0-9.]*)?$`)

	// A service that starts etcd through a script looks like any other, so those that run all kinds of programs have to
	// be known by name. The unit matters because a process in the background loses its parent.
	sharedUnit = lazyregexp.New(`^(cron|crond|cronie|anacron|atd|rc-local|rc\.local|supervisor|supervisord|monit|` +
		`runit|pm2-.*|cloud-(init|init-main|config|final)|google-startup-scripts|` +
		`docker|containerd|crio|kubelet|nomad)\.service$`)
	loginUnit = lazyregexp.New(`^(ssh|sshd|(ssh|sshd|getty|serial-getty|user)@.*)\.service$`)
	launchers = []string{"cron", "crond", "supervisord", "monit", "runsvdir", "s6-svscan", "svscan"}
)

// Servers returns the etcd servers that run on this host, ordered by PID. root is the directory that contains /proc,
// and is empty for /.
func Servers(root string) []Server {
	return slices.DeleteFunc(processes(root), func(s Server) bool { return !s.isMember })
}

// WithoutProxies removes the units in which etcd runs only as a gateway or a proxy.
func WithoutProxies(root string, units []string) []string {
	runsMember := map[string]bool{}
	for _, s := range processes(root) {
		runsMember[s.Unit] = runsMember[s.Unit] || s.isMember
	}

	return slices.DeleteFunc(units, func(unit string) bool {
		member, hasProcess := runsMember[unit]
		return hasProcess && !member
	})
}

// processes returns all processes of etcd's binary.
func processes(root string) (all []Server) {
	for _, p := range proc.All(root) {
		if s, found := readServer(root, p); found {
			all = append(all, s)
		}
	}
	return all
}

// Units returns the sorted names of the services in which an etcd server runs and which exist for it.
func Units(servers []Server) (units []string) {
	for _, s := range servers {
		if s.HasOwnUnit() {
			units = append(units, s.Unit)
		}
	}
	slices.Sort(units)
	return slices.Compact(units)
}

func readServer(root string, p proc.Process) (s Server, found bool) {
	argv, argsErr := p.Args()
	switch {
	case argsErr != nil: // an etcd with too long a command line is still recognized by its binary
		argv = []string{""}
	case len(argv) == 0: // a thread of the kernel, or a process that has exited
		return s, false
	}

	program, err := os.Readlink(p.Path("exe"))
	isEtcd := func(path string) bool { return etcdName().MatchString(filepath.Base(path)) }
	if !isEtcd(strings.TrimSuffix(program, " (deleted)")) && !isEtcd(argv[0]) {
		return s, false
	}

	s = Server{PID: p.PID, proc: p, args: argv[1:], argsErr: argsErr, isReadable: err == nil}
	ancestors := ancestorsOf(p, root)
	isOurs := len(ancestors) > 0 && ancestors[0] == "elastic-etcd" // the temporary etcd of a trial or a drill
	if isOurs {
		return s, false
	}

	env, _ := p.Environ()
	s.isMember = isServer(s.args, env)
	if i := slices.IndexFunc(ancestors, func(name string) bool { return slices.Contains(launchers, name) }); i >= 0 {
		s.launcher = ancestors[i]
	}

	group := controlGroup(p, root)
	s.Unit = serviceOf(group)
	s.isPod = strings.Contains(group, "kubepods")
	s.isContainer = s.isReadable && !fspath.IsSameFile(p.Path("root"), filepath.Join(root, "/"))
	if fspath.IsSameFile(p.Path("exe"), program) {
		s.Program = program
	}
	return s, true
}

// isServer tells a member from the other modes of etcd's binary.
func isServer(args []string, env environ.Vars) bool {
	hasSubcommand := len(args) > 0 && !strings.HasPrefix(args[0], "-") // grpc-proxy or gateway
	isV2Proxy := cmp.Or(setting(args, env, "proxy"), "off") != "off"
	printsVersion := slices.ContainsFunc(args, func(arg string) bool { return flagName(arg) == "version" })
	return !hasSubcommand && !isV2Proxy && !printsVersion
}

// serviceOf returns the system service that a control group belongs to, or "".
func serviceOf(group string) string {
	for name := range strings.SplitSeq(strings.Trim(group, "/"), "/") {
		if strings.HasSuffix(name, ".service") {
			return name
		}
		if !strings.HasSuffix(name, ".slice") {
			break
		}
	}
	return ""
}
