package detach

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// fileCopy is the permanent copy of a drop-in, or of an environment file that a drop-in reads.
type fileCopy struct {
	from, to, text string
	mode           fs.FileMode
}

var (
	// ownLine matches the lines of a drop-in that run elastic-etcd or one of its units, and the comment about its origin.
	ownLine = lazyregexp.New(`(?m)^(#|ExecCondition=|ExecStartPost=|OnFailure=|(Wants|Requires|Before|After)=elastic-etcd).*\n`)
	envLine = lazyregexp.New(`(?m)^EnvironmentFile=-?(/.*)$`)

	// neverBootstrap changes the settings of an initial member's first start, with which etcd would bootstrap a second
	// cluster if it lost its data.
	neverBootstrap = strings.NewReplacer(
		`ETCD_INITIAL_CLUSTER_STATE="new"`, `ETCD_INITIAL_CLUSTER_STATE="existing"`, "ETCD_INITIAL_CLUSTER_STATE=new", "ETCD_INITIAL_CLUSTER_STATE=existing")
	unescapePath = strings.NewReplacer("%%", "%", `\\`, `\`)
)

// planCopies returns the files that give a unit the settings of its generated drop-ins. Each environment file precedes the
// drop-ins that read it. The drop-ins keep their numbers, so that the same settings take precedence as before.
func planCopies(u generator.Unit, read func(string) ([]byte, error)) (copies []fileCopy, err error) {
	inEtc := func(name string) string { return generator.DropInPath("/etc/systemd/system", u.Name, name) }
	for _, path := range u.DropIns {
		before, after, isOurs := strings.Cut(filepath.Base(path), "-elastic-etcd")
		if !isOurs || !strings.HasPrefix(path, "/run/") {
			continue
		}
		original, err := read(path)
		if err != nil {
			return nil, err
		}
		text := ownLine().ReplaceAllString(neverBootstrap.Replace(string(original)), "")
		for _, line := range envLine().FindAllStringSubmatch(text, -1) {
			from := unescapePath.Replace(line[1])
			i := slices.IndexFunc(copies, func(c fileCopy) bool { return c.from == from })
			if i < 0 {
				env, err := read(from)
				if err != nil {
					return nil, err
				}
				i = len(copies)
				copies = append(copies, fileCopy{from, inEtc(fmt.Sprintf("detached-%d.env", i)), neverBootstrap.Replace(string(env)), 0o600})
			}
			text = strings.Replace(text, line[0], "EnvironmentFile="+strings.ReplaceAll(copies[i].to, `\`, `\\`), 1)
		}
		if strings.Contains(text, "=") {
			copies = append(copies, fileCopy{path, inEtc(before + "-detached" + after), text, 0o644})
		}
	}
	return copies, nil
}
