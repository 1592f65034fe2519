package cli

import (
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/environ"
)

// rights are what a command needs of the files and the network once it knows its settings.
// The kernel refuses the rest, see landlock.go. No command opens a port after that.
type rights struct {
	reads    []string // files, and directories with all that is below them
	writes   []string // files to replace, and directories with all that is below them
	connects bool     // by TCP
}

// everywhere is the path of a command that needs all files.
const everywhere = "/"

// alsoWriting returns the rights with more paths to write; "" is none.
func (r rights) alsoWriting(paths ...string) rights {
	r.writes = distinct(slices.Concat(r.writes, paths)...)
	return r
}

// answerTime is how long the file systems of all paths may take to answer.
const answerTime = time.Second

// answer reports whether the file systems of all paths answer. Otherwise the kernel cannot be
// told about them, and a command that may never use them must not hang with them: snapshots
// may be on a network file system.
func (r rights) answer() bool {
	answered := make(chan struct{})
	go func() {
		there(slices.Concat(r.reads, r.writes))
		close(answered)
	}()
	select {
	case <-answered:
		return true
	case <-time.After(answerTime):
		return false
	}
}

// rightsToWatch returns what a command needs that changes nothing on this host, and may wait
// for hours. It reads all files: meanwhile resolv.conf, certificates and etcd are replaced.
func rightsToWatch() rights { return rights{reads: []string{everywhere}, connects: true} }

// rightsOfMember returns what a command needs that changes the members.
func rightsOfMember(s settings) rights {
	return rightsToWatch().alsoWriting(s.snapshots.dir, keptIn(s.history))
}

// rightsToStart returns what a decision about the start of etcd needs.
func rightsToStart(s settings) rights {
	r := rightsOfMember(s).alsoWriting(datadir.Paths(s.policy.DataDir, s.policy.WALDir)...)
	if s.policy.WALDir != "" {
		r = r.alsoWriting(filepath.Dir(s.policy.WALDir)) // for its archive
	}
	return r
}

// rightsToApply returns what apply needs. It configures the unit of etcd, and may keep its
// own unit down.
func rightsToApply(s settings, t *target, metricsDir string) rights {
	return rightsToStart(s).alsoWriting(generator.RuntimeDir, t.dropIn, t.envFile, metricsDir)
}

// rightsToLook returns what a command needs that changes nothing, and ends within seconds.
func rightsToLook(o options, s settings, env environ.Vars) rights {
	reads := append(ofSystem(env), s.own.CA, s.own.Cert, s.own.Key)
	if s.policy.DataDir != "" {
		reads = append(reads, datadir.Paths(s.policy.DataDir, s.policy.WALDir)...)
	}
	return rights{reads: distinct(append(reads, o.Files()...)...), connects: true}
}

// rightsToMeasure returns what the command metrics needs. It reads what it writes.
func rightsToMeasure(o options, s settings, env environ.Vars, dir string) rights {
	r := rightsToLook(o, s, env).alsoWriting(dir)
	r.reads = distinct(append(r.reads, dir)...)
	return r
}

// rightsToServe returns what the discovery service needs once its file is open: its
// certificate, which is renewed. With an etcd as its store it resolves names, and reads all
// files.
func rightsToServe(o serveOptions) rights {
	if o.Endpoints != "" {
		return rightsToWatch()
	}
	reads := []string{"/proc", "/usr", "/etc/localtime"}
	for _, file := range []string{o.CertFile, o.KeyFile} {
		if file != "" {
			reads = append(reads, renewedIn(file)...)
		}
	}
	return rights{reads: distinct(reads...)}
}

// ofSystem returns what Go's library reads to resolve names, to verify servers and to show
// the local time.
func ofSystem(env environ.Vars) []string {
	file, _ := env.Lookup("SSL_CERT_FILE")
	dirs, _ := env.Lookup("SSL_CERT_DIR")
	return append([]string{
		"/proc", "/usr", "/etc/localtime", "/etc/hosts", "/etc/nsswitch.conf", "/etc/resolv.conf", "/etc/services",
		"/etc/ssl/certs", "/etc/ssl/certs/ca-certificates.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem",
		"/etc/pki/tls/certs", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/pki/tls/cacert.pem", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
		file,
	}, strings.Split(dirs, ":")...)
}

// renewedIn returns the directories in which a file may be replaced: its own, and those that
// links on its path lead to.
func renewedIn(file string) []string {
	file = absolute(file)
	dirs := []string{filepath.Dir(file)}
	for path := file; path != everywhere; path = filepath.Dir(path) {
		if target, err := filepath.EvalSymlinks(path); err == nil && target != path {
			dirs = append(dirs, filepath.Dir(target))
		}
	}
	return dirs
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return everywhere
}

// distinct returns the paths that are set, each once.
func distinct(paths ...string) []string {
	slices.Sort(paths)
	return slices.DeleteFunc(slices.Compact(paths), func(path string) bool { return path == "" })
}
