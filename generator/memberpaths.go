package generator

// The timers read the member's data, its certificates and etcd's settings, so their sandboxes must not hide any of
// these. The generator cannot ask systemd for etcd's unit. It therefore takes every path that the unit's files name,
// directly or in an environment file, a script or a YAML file. A path too many only makes a sandbox wider. The
// drop-in of the last decision is among those files, and has the data directory that etcd has really been given.

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
	"github.com/sttts/elastic-etcd/internal/util/specifier"
)

// maxFileDepth covers a script that reads an environment file, which names a YAML file.
const maxFileDepth = 3

var (
	// absolutePath does not match within a URL. A path ends at a space, which is enough to tell where it begins.
	absolutePath = lazyregexp.New(`(?:^|[\s"'=,:(;\[<>])[-+!@]*(/[^/\s"'=,:();\]<>}&|][^\s"'=,:();\]<>}&|]*)`)
	// hidingSetting matches the lines of a unit that name what etcd does not use.
	hidingSetting = lazyregexp.New(`(?m)^\s*(InaccessiblePaths|NoExecPaths|TemporaryFileSystem)\s*=.*$`)
)

// linesOf returns the lines of a unit's files, with their specifiers expanded.
func (h Host) linesOf(unit string) (lines []string) {
	file, _ := h.findUnitFile(unit, nil) // without it, the drop-ins may still have paths
	for _, text := range h.unitTexts(unit, file) {
		for line := range strings.Lines(hidingSetting().ReplaceAllString(string(text), "")) {
			expanded, _ := specifier.Expand(line, unit)
			lines = append(lines, cmp.Or(expanded, line))
		}
	}
	return lines
}

// pathsFrom returns the paths in some texts, and those in the files that they name.
func (h Host) pathsFrom(texts []string) (paths []string) {
	for depth := 0; len(texts) > 0; depth++ {
		found := pathsIn(texts...)
		texts = nil
		for _, path := range found {
			if isOfPackage := path == "/usr/bin/etcd"; isOfPackage || slices.Contains(paths, path) {
				continue
			}
			paths = append(paths, path)
			// The pattern of a script may match a whole directory of data.
			if isOfScript := depth > 0 && strings.Contains(path, "*"); depth < maxFileDepth && !isOfScript {
				texts = append(texts, h.settingsAt(path)...)
			}
		}
	}
	return paths
}

// pathsIn returns the absolute paths in some texts, apart from those in comments.
func pathsIn(texts ...string) (paths []string) {
	text := comment().ReplaceAllString(strings.Join(texts, "\n"), "")
	for _, match := range absolutePath().FindAllStringSubmatch(text, -1) {
		paths = append(paths, match[1])
	}
	return paths
}

// settingsAt returns the content of the small text files that match a pattern, as in EnvironmentFile=.
func (h Host) settingsAt(pattern string) (texts []string) {
	isOfKernel := func(dir string) bool { return strings.HasPrefix(pattern, dir) }
	if slices.ContainsFunc([]string{"/dev/", "/proc/", "/sys/"}, isOfKernel) || h.avoids(pattern) {
		return nil
	}

	files, _ := filepath.Glob(filepath.Join(h.Root, pattern)) // an invalid pattern matches nothing
	for _, file := range files {
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() || info.Size() > maxScript {
			continue
		}

		content, _ := boundedfile.Read(file) // the start will report that
		if isText := !bytes.Contains(content, []byte{0}) && !bytes.Contains(content, []byte("-----BEGIN")); isText {
			texts = append(texts, string(content))
		}
	}
	return texts
}
