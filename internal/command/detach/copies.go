package detach

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// deliveryDir has the files that apply writes before each start. It is empty after a boot.
const deliveryDir = "/run/elastic-etcd"

// file is the content of a file, and who can read it.
type file struct {
	text     string
	mode     fs.FileMode
	uid, gid int
}

func readFile(path string) (file, error) {
	info, err := os.Stat(path)
	if err != nil {
		return file{}, err
	}

	text, err := boundedfile.Read(path)
	owner := info.Sys().(*syscall.Stat_t)
	return file{text: string(text), mode: info.Mode().Perm(), uid: int(owner.Uid), gid: int(owner.Gid)}, err
}

// fileCopy is the permanent copy of a drop-in, or of a file that a drop-in refers to.
type fileCopy struct {
	from, to string
	file
}

func (c fileCopy) write(root string) error {
	if _, err := atomicfile.Write(root+c.to, []byte(c.text), c.mode); err != nil {
		return err
	}
	if c.uid == 0 && c.gid == 0 { // as written
		return nil
	}
	return errors.Join(os.Chown(root+c.to, c.uid, c.gid), atomicfile.Sync(root+c.to))
}

var (
	// ownLine matches the lines of a drop-in that run elastic-etcd or one of its units, and the comment about its origin.
	ownLine = lazyregexp.New(`(?m)^(#|ExecCondition=|ExecStartPost=|ExecStopPost=|OnFailure=|(Wants|Requires|Before|After)=elastic-etcd).*\n`)
	envLine = lazyregexp.New(`(?m)^EnvironmentFile=-?(/.*)$`)

	// neverBootstrap changes the settings of an initial member's first start, with which etcd would bootstrap a second
	// cluster if it lost its data.
	neverBootstrap = strings.NewReplacer(
		`ETCD_INITIAL_CLUSTER_STATE="new"`, `ETCD_INITIAL_CLUSTER_STATE="existing"`,
		"ETCD_INITIAL_CLUSTER_STATE=new", "ETCD_INITIAL_CLUSTER_STATE=existing",
		"initial-cluster-state: new", "initial-cluster-state: existing")
	unescapePath    = strings.NewReplacer("%%", "%", `\\`, `\`)
	escapeBackslash = strings.NewReplacer(`\`, `\\`)
)

// ownMark is part of the name of each drop-in that elastic-etcd writes.
const ownMark = "-elastic-etcd"

func isOwnDropIn(path string) bool {
	return strings.HasPrefix(path, "/run/") && strings.Contains(filepath.Base(path), ownMark)
}

// planCopies returns the files that give a unit what elastic-etcd delivered at its last start, whichever layer of the
// configuration a value came from. Each file precedes those that refer to it. The drop-ins keep their numbers, so that the
// same settings take precedence as before.
//
// An etcd that has not restarted since its adoption runs with its own settings, and needs no copy.
func planCopies(u generator.Unit, label string, read func(string) (file, error)) ([]fileCopy, error) {
	if !hasDecision(u) {
		return nil, nil
	}

	p := planner{unit: u.Name, label: label, read: read}
	for _, path := range u.DropIns {
		isForOneBoot := slices.Contains([]string{generator.TimeoutName, generator.BackstopName}, filepath.Base(path))
		if !isOwnDropIn(path) || isForOneBoot {
			continue
		}
		if err := p.addDropIn(path); err != nil {
			return nil, err
		}
	}

	command := strings.Join(u.Command, " ")
	hasCopiedCommand := slices.ContainsFunc(p.copies, func(c fileCopy) bool { return filepath.Base(c.from) == etcdconf.CommandName })
	if hasCopiedCommand {
		command = strings.ReplaceAll(command, etcdconf.FilesOf("", u.Name).Merged, "")
	}

	if p.hasFileForScript || strings.Contains(command, deliveryDir) {
		return nil, advice.Errorf("the command of %s reads a file in %s itself, "+
			"which would be missing after the next boot: make it read a copy in /etc, and run `elastic-etcd restart`",
			u.Name, deliveryDir)
	}

	return p.copies, nil
}

// unusedLabel returns the word in the names of the copies, which differs from that of any earlier detach. The earlier
// copies must stay: elastic-etcd has since treated their values as etcd's own settings, so its drop-ins do not repeat
// them.
func unusedLabel(u generator.Unit) string {
	label := "detached"
	isLabeled := func(path string) bool { return strings.HasSuffix(path, "-"+label+".conf") }
	for n := 2; slices.ContainsFunc(u.DropIns, isLabeled); n++ {
		label = fmt.Sprint("detached", n)
	}
	return label
}

// planner collects the copies.
type planner struct {
	unit, label string
	read        func(string) (file, error)

	copies           []fileCopy
	hasFileForScript bool
}

func (p *planner) inEtc(name string) string {
	return generator.DropInPath("/etc/systemd/system", p.unit, name)
}

// copyOf returns the path of a file's copy, or "" if none is planned.
func (p *planner) copyOf(path string) string {
	for _, c := range p.copies {
		if c.from == path {
			return c.to
		}
	}
	return ""
}

func (p *planner) addDropIn(path string) error {
	original, err := p.readRedirected(path)
	if err != nil {
		return err
	}

	text := ownLine().ReplaceAllString(original.text, "")
	for _, line := range envLine().FindAllStringSubmatch(text, -1) {
		env := unescapePath.Replace(line[1])
		if err := p.addEnvironmentFile(env); err != nil {
			return err
		}
		text = strings.Replace(text, line[0], "EnvironmentFile="+escapeBackslash.Replace(p.copyOf(env)), 1)
	}

	if strings.Contains(text, "=") {
		name := strings.Replace(filepath.Base(path), ownMark, "-"+p.label, 1)
		p.copies = append(p.copies, fileCopy{path, p.inEtc(name), file{text: text, mode: 0o644}})
	}

	return nil
}

func (p *planner) addEnvironmentFile(path string) error {
	if p.copyOf(path) != "" {
		return nil
	}

	original, err := p.readRedirected(path)
	if err != nil {
		return err
	}

	// apply makes this file public only if a script or a container reads it by itself.
	if path == filepath.Join(deliveryDir, p.unit+".env") && original.mode&0o004 != 0 {
		p.hasFileForScript = true
	}

	name := fmt.Sprintf("%s-%d.env", p.label, len(p.copies))
	p.copies = append(p.copies, fileCopy{path, p.inEtc(name), file{text: original.text, mode: 0o600}})
	return nil
}

// readRedirected reads a drop-in or an environment file. If that names the YAML file that apply has written for etcd, it
// plans a copy of the YAML file, and names that instead.
func (p *planner) readRedirected(path string) (file, error) {
	f, err := p.read(path)
	if err != nil {
		return f, err
	}

	f.text = neverBootstrap.Replace(f.text)

	files := etcdconf.FilesOf("", p.unit)
	merged := escapeBackslash.Replace(files.Merged)
	isReferenced := strings.Contains(strings.ReplaceAll(f.text, files.Pointer, ""), merged)
	if !isReferenced {
		return f, nil
	}

	if err := p.addYAML(files.Merged); err != nil {
		return f, err
	}

	// The path of the pointer begins with that of the YAML file, and has to stay.
	f.text = strings.NewReplacer(files.Pointer, files.Pointer, merged, escapeBackslash.Replace(p.copyOf(files.Merged))).Replace(f.text)
	return f, nil
}

// addYAML keeps the owner and the mode, and chooses a directory that every user can enter, because etcd reads this file itself.
func (p *planner) addYAML(path string) error {
	if p.copyOf(path) != "" {
		return nil
	}
	f, err := p.read(path)
	if err != nil {
		return err
	}

	f.text = neverBootstrap.Replace(f.text)
	p.copies = append(p.copies, fileCopy{path, "/etc/" + p.unit + "." + p.label + ".yml", f})
	return nil
}
