package etcdproc

import (
	"cmp"
	"os"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/sys/proc"
)

// status returns the words of a line in the file status. Package procfs omits the lines PPid and Groups.
func status(p proc.Process, key string) []string {
	text, _ := os.ReadFile(p.Path("status"))
	for line := range strings.Lines(string(text)) {
		if values, found := strings.CutPrefix(line, key+":"); found {
			return strings.Fields(values)
		}
	}
	return nil
}

// id returns the first number of a line in the file status, such as the real user ID for "Uid".
func id(p proc.Process, key string) string {
	if values := status(p, key); len(values) > 0 {
		return values[0]
	}
	return ""
}

// ancestors returns the names of the parent, its parent and so on, without process 1.
func ancestorsOf(p proc.Process, root string) (names []string) {
	for range 64 { // PIDs that are reused meanwhile could form a loop
		parent, _ := strconv.Atoi(id(p, "PPid"))
		if parent <= 1 {
			break
		}
		p = proc.Of(root, parent)
		names = append(names, p.Name())
	}
	return names
}

// controlGroups returns the path of the process in each hierarchy. The key is "" for that of cgroup v2.
func controlGroups(p proc.Process) map[string]string {
	groups := map[string]string{}
	for _, group := range p.Cgroups() {
		groups[strings.Join(group.Controllers, ",")] = group.Path
	}
	return groups
}

// controlGroup returns the path of the process in the hierarchy that this host's systemd manages. If the host is a
// container itself, it may see other hierarchies too, and its paths may begin with the unit that runs it.
func controlGroup(p proc.Process, root string) string {
	own, ofInit := controlGroups(p), controlGroups(proc.Of(root, 1))
	for _, hierarchy := range []string{"", "name=systemd"} {
		if top, found := strings.CutSuffix(ofInit[hierarchy], "init.scope"); found {
			return strings.TrimPrefix(own[hierarchy], top)
		}
	}
	return cmp.Or(own["name=systemd"], own[""])
}

// openDatabase returns the link to etcd's database among the open files, or "". etcd 2 has no database.
func openDatabase(p proc.Process) string {
	entries, _ := os.ReadDir(p.Path("fd"))
	for _, entry := range entries {
		link := p.Path("fd/" + entry.Name())
		if file, _ := os.Readlink(link); strings.HasSuffix(strings.TrimSuffix(file, " (deleted)"), "/member/snap/db") {
			return link
		}
	}
	return ""
}
