package startcheck

import (
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.etcd.io/etcd/client/pkg/v3/types"

	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/joiner"
)

// Output is a log file or a unix socket that etcd creates at its start. If it cannot, it exits.
type Output struct {
	Flag     string
	Path     string // relative only if the working directory is unknown
	IsSocket bool
}

// Outputs returns the outputs of an etcd of this version, except for those that lead to its standard streams.
func (e Etcd) Outputs(version joiner.Version) (outputs []Output) {
	c := check{Etcd: e, version: version}
	for _, path := range c.logFiles() {
		if descriptorAt(path) == "" {
			outputs = append(outputs, Output{Flag: "log-outputs", Path: path})
		}
	}

	for _, flag := range slices.Concat(peerListeners, clientListeners) {
		urls, _ := types.NewURLs(c.list(flag)) // Check reports the error
		for _, u := range urls {
			if name := socketName(flag, u); name != "" {
				outputs = append(outputs, Output{Flag: flag, Path: c.process.abs(name), IsSocket: true})
			}
		}
	}

	return outputs
}

// outputs checks that etcd can create its log files and unix sockets.
func (c *check) outputs() {
	for _, path := range c.logFiles() {
		stream := map[string]string{"1": "stdout", "2": "stderr"}[descriptorAt(path)]
		if slices.Contains(c.process.JournalStreams, stream) {
			c.failf("log-outputs", "names %s, which etcd cannot open, because under systemd it is a socket of the journal: write %s", path, stream)
		}
	}

	for _, o := range c.Outputs(c.version) {
		dir := filepath.Dir(o.Path)
		_, err := os.Stat(o.Path)
		switch {
		case err == nil && !o.IsSocket:
			c.checkUsable(o.Flag, o.Path, account.Write)
		case !c.WillCreate(dir):
			c.checkUsableFor(o.Flag, o.Path, dir, account.Write|account.Search)
		}
	}
}

// WillCreate reports whether a directory is missing now, but systemd or elastic-etcd creates it before etcd starts.
func (e Etcd) WillCreate(dir string) bool {
	created := append([]string{e.DataDir}, e.process.Managed...)
	isInDir := func(path string) bool { return fspath.IsBelow(path, dir) }
	return nearestExisting(dir) != dir && slices.ContainsFunc(created, isInDir)
}

// logFiles returns the log files that etcd opens at its start.
func (c *check) logFiles() (paths []string) {
	outputs := c.list("log-outputs")
	rotates := c.mayBeOn("enable-log-rotation") && !c.is34() // etcd then opens the file only when it logs, and runs even if that fails
	discardsAll := slices.Contains(outputs, os.DevNull)
	if rotates || discardsAll {
		return nil
	}

	for _, output := range outputs {
		if path := LogFile(output); path != "" {
			paths = append(paths, c.process.abs(path))
		}
	}

	return paths
}

// IsLogStream reports whether an item of --log-outputs is one of the words that name no file.
func IsLogStream(output string) bool {
	return slices.Contains([]string{"", "default", "stdout", "stderr", "systemd/journal"}, output)
}

// LogFile returns the file that an item of --log-outputs names if etcd does not rotate its log. It returns "" for a
// stream, and for a URL that etcd rejects.
func LogFile(output string) string {
	if filepath.IsAbs(output) {
		return output
	}

	u, err := url.Parse(output)
	if err != nil || IsLogStream(output) {
		return ""
	}

	isFile := u.Scheme == "" || u.Scheme == "file"
	isLocal := u.Port() == "" && (u.Hostname() == "" || u.Hostname() == "localhost")
	hasOnlyPath := u.User == nil && u.RawQuery == "" && u.Fragment == ""
	if isFile && isLocal && hasOnlyPath {
		return u.Path
	}

	return ""
}

var descriptorPath = regexp.MustCompile(`^/(?:dev|proc/self|proc/thread-self)/fd/(\d+)$`)

// descriptorAt returns the number of the file descriptor that a path such as /dev/stdout leads to, or "".
func descriptorAt(path string) string {
	const maxLinks = 40 // as in the kernel
	for range maxLinks {
		if m := descriptorPath.FindStringSubmatch(filepath.Clean(path)); m != nil {
			return m[1]
		}
		target, err := os.Readlink(path)
		if err != nil {
			break
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(path), target)
		}
		path = target
	}

	return ""
}

// maxSocketName is the size of sun_path without its final zero: see unix(7).
const maxSocketName = 107

// socketName returns the file that etcd creates to listen at a URL, or "". For peers and metrics, it ignores the URL's path.
func socketName(flag string, u url.URL) string {
	switch {
	case !strings.HasPrefix(u.Scheme, "unix"):
		return ""
	case strings.HasPrefix(flag, "listen-client-"):
		return u.Host + u.Path
	}
	return u.Host
}
