package cli

import (
	"path/filepath"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/decisionlog"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/sandbox"
	"github.com/sttts/elastic-etcd/internal/serve"
	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/internal/target"
)

// rightsToWatch returns what a command needs that changes nothing on this host, and may wait
// for hours. It reads all files: meanwhile resolv.conf, certificates and etcd are replaced.
func rightsToWatch() sandbox.Rights {
	return sandbox.Rights{Reads: []string{sandbox.Everywhere}, Connects: true}
}

// rightsOfMember returns what a command needs that changes the members.
func rightsOfMember(s settings.Settings) sandbox.Rights {
	return rightsToWatch().AlsoWriting(s.Snapshots.Dir, decisionlog.Dir(s.HistoryDir))
}

// rightsToStart returns what a decision about the start of etcd needs.
func rightsToStart(s settings.Settings) sandbox.Rights {
	r := rightsOfMember(s).AlsoWriting(datadir.Paths(s.Policy.DataDir, s.Policy.WALDir)...)
	if s.Policy.WALDir != "" {
		r = r.AlsoWriting(filepath.Dir(s.Policy.WALDir)) // for its archive
	}
	return r
}

// rightsToApply returns what apply needs. It configures the unit of etcd, and may keep its
// own unit down.
func rightsToApply(s settings.Settings, t *target.Target, metricsDir string) sandbox.Rights {
	return rightsToStart(s).AlsoWriting(generator.RuntimeDir, t.DropIn, t.EnvFile, metricsDir)
}

// rightsToLook returns what a command needs that changes nothing, and ends within seconds.
func rightsToLook(o settings.Options, s settings.Settings, env environ.Vars) sandbox.Rights {
	reads := append(sandbox.SystemFiles(env), s.OwnCerts.CA, s.OwnCerts.Cert, s.OwnCerts.Key)
	if s.Policy.DataDir != "" {
		reads = append(reads, datadir.Paths(s.Policy.DataDir, s.Policy.WALDir)...)
	}
	return sandbox.Rights{Reads: sandbox.Distinct(append(reads, o.Files()...)...), Connects: true}
}

// rightsToMeasure returns what the command metrics needs. It reads what it writes.
func rightsToMeasure(o settings.Options, s settings.Settings, env environ.Vars, dir string) sandbox.Rights {
	r := rightsToLook(o, s, env).AlsoWriting(dir)
	r.Reads = sandbox.Distinct(append(r.Reads, dir)...)
	return r
}

// rightsToServe returns what the discovery service needs once its file is open: its
// certificate, which is renewed. With an etcd as its store it resolves names, and reads all
// files.
func rightsToServe(o serve.Options) sandbox.Rights {
	if o.Endpoints != "" {
		return rightsToWatch()
	}
	reads := []string{"/proc", "/usr", "/etc/localtime"}
	for _, file := range []string{o.CertFile, o.KeyFile} {
		if file != "" {
			reads = append(reads, sandbox.RenewalDirs(file)...)
		}
	}
	return sandbox.Rights{Reads: sandbox.Distinct(reads...)}
}

// confine takes all rights but these from the process of a command. It does nothing if the
// command starts programs that may need others. A failure is no reason to stop.
func (a *app) confine(log *logrus.Logger, r sandbox.Rights) error {
	mode := a.options.Landlock
	if err := settings.CheckLandlock(mode); err != nil {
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
func (a *app) confineHost(w *host.Host, r sandbox.Rights) error {
	if !w.Etcd.Confinable() {
		return nil
	}
	return a.confine(w.Reporter.Log, r)
}
