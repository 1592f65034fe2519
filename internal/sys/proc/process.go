// Package proc reads processes and TCP sockets from /proc. A process may exit at any time, and only root can inspect
// those of other users, so what cannot be read counts as empty unless a function returns an error.
package proc

import (
	"cmp"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// Process is a directory in /proc.
type Process struct {
	PID   int
	root  string
	files *procfs.Proc // nil if the process is not visible
}

// Of returns a process, which need not exist. root is the directory that contains /proc, and is empty for /.
func Of(root string, pid int) Process {
	p := Process{PID: pid, root: root}
	if fs, err := procfs.NewFS(mountPoint(root)); err == nil {
		if files, err := fs.Proc(pid); err == nil {
			p.files = &files
		}
	}
	return p
}

// All returns the visible processes, ordered by PID.
func All(root string) (all []Process) {
	fs, err := procfs.NewFS(mountPoint(root))
	if err != nil {
		return nil
	}

	found, _ := fs.AllProcs()
	for _, files := range found {
		all = append(all, Process{files.PID, root, &files})
	}
	slices.SortFunc(all, func(a, b Process) int { return cmp.Compare(a.PID, b.PID) })
	return all
}

// Names returns the name of each visible process.
func Names(root string) (names []string) {
	for _, p := range All(root) {
		names = append(names, p.Name())
	}
	return names
}

func mountPoint(root string) string { return filepath.Join(root, "/proc") }

// Path returns the path of one of the process's files, such as "cwd".
func (p Process) Path(name string) string {
	return filepath.Join(mountPoint(p.root), strconv.Itoa(p.PID), name)
}

// Name returns the first 15 bytes of the name of the process's program.
func (p Process) Name() string { return read(p, procfs.Proc.Comm) }

// Stat returns the state of the process. Its field State is empty if the process does not exist.
func (p Process) Stat() procfs.ProcStat { return read(p, procfs.Proc.Stat) }

// Cgroups returns the control group of the process in each hierarchy. That of cgroup v2 has no controllers.
func (p Process) Cgroups() []procfs.Cgroup { return read(p, procfs.Proc.Cgroups) }

// OpenFiles returns the targets of the process's file descriptors, such as "socket:[4711]".
func (p Process) OpenFiles() []string { return read(p, procfs.Proc.FileDescriptorTargets) }

func read[T any](p Process, file func(procfs.Proc) (T, error)) (zero T) {
	if p.files == nil {
		return zero
	}
	value, err := file(*p.files)
	if err != nil {
		return zero
	}
	return value
}

// Args returns the command line, beginning with the program. It is empty for a thread of the kernel and for a zombie.
// More than boundedfile.Limit bytes are an error.
func (p Process) Args() ([]string, error) { return p.list("cmdline") }

// Environ returns the variables with which the process was started. More than boundedfile.Limit bytes are an error.
func (p Process) Environ() (environ.Vars, error) { return p.list("environ") }

// list reads a file whose entries end with a zero byte. Package procfs would silently cut a long one short, and drop
// empty arguments at the end. Callers repeat a command, or conclude from the absence of a flag, so they need all of it.
func (p Process) list(name string) ([]string, error) {
	text, err := boundedfile.Read(p.Path(name))
	if len(text) == 0 {
		return nil, err
	}
	return strings.Split(strings.TrimSuffix(string(text), "\x00"), "\x00"), nil
}
