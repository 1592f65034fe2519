package cli

import (
	"path/filepath"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/sandbox"
)

// rightsToWatch returns what a command needs that changes nothing on this host, and may wait
// for hours. It reads all files: meanwhile resolv.conf, certificates and etcd are replaced.
func rightsToWatch() sandbox.Rights {
	return sandbox.Rights{Reads: []string{sandbox.Everywhere}, Connects: true}
}

// rightsOfMember returns what a command needs that changes the members.
func rightsOfMember(s settings) sandbox.Rights {
	return rightsToWatch().AlsoWriting(s.snapshots.dir, keptIn(s.history))
}

// rightsToStart returns what a decision about the start of etcd needs.
func rightsToStart(s settings) sandbox.Rights {
	r := rightsOfMember(s).AlsoWriting(datadir.Paths(s.policy.DataDir, s.policy.WALDir)...)
	if s.policy.WALDir != "" {
		r = r.AlsoWriting(filepath.Dir(s.policy.WALDir)) // for its archive
	}
	return r
}

// rightsToApply returns what apply needs. It configures the unit of etcd, and may keep its
// own unit down.
func rightsToApply(s settings, t *target, metricsDir string) sandbox.Rights {
	return rightsToStart(s).AlsoWriting(generator.RuntimeDir, t.dropIn, t.envFile, metricsDir)
}

// rightsToLook returns what a command needs that changes nothing, and ends within seconds.
func rightsToLook(o options, s settings, env environ.Vars) sandbox.Rights {
	reads := append(sandbox.SystemFiles(env), s.own.CA, s.own.Cert, s.own.Key)
	if s.policy.DataDir != "" {
		reads = append(reads, datadir.Paths(s.policy.DataDir, s.policy.WALDir)...)
	}
	return sandbox.Rights{Reads: sandbox.Distinct(append(reads, o.Files()...)...), Connects: true}
}

// rightsToMeasure returns what the command metrics needs. It reads what it writes.
func rightsToMeasure(o options, s settings, env environ.Vars, dir string) sandbox.Rights {
	r := rightsToLook(o, s, env).AlsoWriting(dir)
	r.Reads = sandbox.Distinct(append(r.Reads, dir)...)
	return r
}

// rightsToServe returns what the discovery service needs once its file is open: its
// certificate, which is renewed. With an etcd as its store it resolves names, and reads all
// files.
func rightsToServe(o serveOptions) sandbox.Rights {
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
