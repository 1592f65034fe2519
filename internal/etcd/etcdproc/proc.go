package etcdproc

import (
	"cmp"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// procDir is the directory of a process in /proc. What cannot be read counts as empty.
type procDir string

func procOf(root string, pid int) procDir {
	return procDir(filepath.Join(root, "/proc", strconv.Itoa(pid)))
}

func (p procDir) path(name string) string { return filepath.Join(string(p), name) }

func (p procDir) text(name string) string {
	text, _ := os.ReadFile(p.path(name))
	return string(text)
}

// list reads a file whose entries end with a zero byte.
func (p procDir) list(name string) []string {
	text := p.text(name)
	if text == "" {
		return nil
	}
	return strings.Split(strings.TrimSuffix(text, "\x00"), "\x00")
}

// status returns the words of a line in the file status.
func (p procDir) status(key string) []string {
	for line := range strings.Lines(p.text("status")) {
		if values, found := strings.CutPrefix(line, key+":"); found {
			return strings.Fields(values)
		}
	}
	return nil
}

// id returns the first number of a line in the file status, such as the real user ID for "Uid".
func (p procDir) id(key string) string {
	if values := p.status(key); len(values) > 0 {
		return values[0]
	}
	return ""
}

// ancestors returns the names of the parent, its parent and so on, without process 1.
func (p procDir) ancestors(root string) (names []string) {
	for range 64 { // PIDs that are reused meanwhile could form a loop
		parent, _ := strconv.Atoi(p.id("PPid"))
		if parent <= 1 {
			break
		}
		p = procOf(root, parent)
		names = append(names, strings.TrimSpace(p.text("comm")))
	}
	return names
}

// controlGroups returns the path of the process in each hierarchy. The key is "" for that of cgroup v2.
func (p procDir) controlGroups() map[string]string {
	groups := map[string]string{}
	for line := range strings.Lines(p.text("cgroup")) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, path, _ := strings.Cut(rest, ":")
		groups[controllers] = path
	}
	return groups
}

// controlGroup returns the path of the process in the hierarchy that this host's systemd manages. If the host is a
// container itself, it may see other hierarchies too, and its paths may begin with the unit that runs it.
func (p procDir) controlGroup(root string) string {
	own, ofInit := p.controlGroups(), procOf(root, 1).controlGroups()
	for _, hierarchy := range []string{"", "name=systemd"} {
		if top, found := strings.CutSuffix(ofInit[hierarchy], "init.scope"); found {
			return strings.TrimPrefix(own[hierarchy], top)
		}
	}
	return cmp.Or(own["name=systemd"], own[""])
}

// openDatabase returns the link to etcd's database among the open files, or "". etcd 2 has no database.
func (p procDir) openDatabase() string {
	entries, _ := os.ReadDir(p.path("fd"))
	for _, entry := range entries {
		link := p.path("fd/" + entry.Name())
		if file, _ := os.Readlink(link); strings.HasSuffix(strings.TrimSuffix(file, " (deleted)"), "/member/snap/db") {
			return link
		}
	}
	return ""
}
