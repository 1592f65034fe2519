package cli

import (
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/sandbox"
)

// confine takes all rights but these from the process of a command. It does nothing if the
// command starts programs that may need others. A failure is no reason to stop.
func (a *app) confine(log *logrus.Logger, r sandbox.Rights) error {
	mode := a.options.Landlock
	if err := checkLandlock(mode); err != nil {
		return err
	}
	switch {
	case a.keepOnly == nil, mode == "no", a.options.Sources.Command != "", mode == "auto" && sandbox.SeccompFiltered():
		return nil
	case !r.Reachable():
		log.Debug("the kernel does not confine this process: a file system does not answer")
		return nil
	}
	if err := a.keepOnly(r); err != nil {
		log.Debugf("the kernel does not confine this process: %v", err)
	}
	return nil
}

// confineHost confines a command that may ask etcd for its version.
func (a *app) confineHost(w *host, r sandbox.Rights) error {
	if !w.etcd.Confinable() {
		return nil
	}
	return a.confine(w.reporter.log, r)
}
