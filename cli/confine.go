package cli

import (
	"path/filepath"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/boundedfile"
)

// confine takes all rights but these from the process of a command. It does nothing if the
// command starts programs that may need others. A failure is no reason to stop.
func (a *app) confine(log *logrus.Logger, r rights) error {
	mode := a.options.Landlock
	if err := checkLandlock(mode); err != nil {
		return err
	}
	switch {
	case a.keepOnly == nil, mode == "no", a.options.Sources.Command != "", mode == "auto" && filtered():
		return nil
	case !r.answer():
		log.Debug("the kernel does not confine this process: a file system does not answer")
		return nil
	}
	if err := a.keepOnly(r); err != nil {
		log.Debugf("the kernel does not confine this process: %v", err)
	}
	return nil
}

// confineHost confines a command that may ask etcd for its version.
func (a *app) confineHost(w *host, r rights) error {
	if !w.etcd.confinable() {
		return nil
	}
	return a.confine(w.reporter.log, r)
}

// isEtcd reports whether a program is an etcd, not a script or launcher that may need any
// right to start one.
func isEtcd(program string) bool {
	script, err := isScript(program)
	if err != nil || script {
		return false
	}
	file, err := filepath.EvalSymlinks(program)
	return err == nil && strings.HasPrefix(filepath.Base(file), "etcd")
}

// filtered reports whether system calls of this process are filtered, as in containers and
// hardened units. Such a filter may kill a process for a call that it does not know. systemd's
// @system-service does not have those of Landlock.
func filtered() bool {
	status, err := boundedfile.Read("/proc/self/status")
	return err != nil || strings.Contains(string(status), "\nSeccomp:\t2\n")
}
