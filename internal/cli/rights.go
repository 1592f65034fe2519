package cli

import (
	"path/filepath"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/command/discovery/serve"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/endpoints"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/peerport"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/sandbox"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// rightsToReadAll returns the rights for a command that changes nothing on this host, and may run for
// hours. It can read all files, because resolv.conf, certificates and etcd can be replaced in the
// meantime, and a Landlock rule for a file does not cover its replacement.
func rightsToReadAll() sandbox.Rights {
	return sandbox.Rights{Reads: []string{sandbox.Everywhere}, Connects: true}
}

// rightsOfMember returns the rights for a command that changes the membership.
func rightsOfMember(s settings.Settings) sandbox.Rights {
	return rightsToReadAll().AlsoWriting(s.Backup.BeforeRemoval().Dir, statedir.HistoryDir(s.HistoryDir))
}

// rightsToMaintain returns the rights for a command that also renews the certificates and records an
// upgrade.
func rightsToMaintain(s settings.Settings) sandbox.Rights {
	if !s.SignsAsMember() {
		return rightsOfMember(s)
	}
	r := rightsOfMember(s).AlsoWriting(s.MemberDir())
	if s.Policy.Unit != "" {
		r = r.AlsoWriting(statedir.Dir)
	}
	return r
}

// rightsToStart returns the rights for deciding how etcd starts.
func rightsToStart(s settings.Settings) sandbox.Rights {
	r := rightsToMaintain(s).AlsoWriting(datadir.Paths(s.Policy.DataDir, s.Policy.WALDir)...)
	r.Binds = peerport.Ports(s.PeerPortURLs())
	if s.Policy.WALDir != "" {
		r = r.AlsoWriting(filepath.Dir(s.Policy.WALDir)) // to archive the WAL directory
	}
	return r
}

// rightsToApply returns the rights for apply, which also configures etcd's unit, and after a refusal
// may tell systemd not to restart the unit that apply runs in.
func rightsToApply(s settings.Settings, t *etcdunit.Target, metricsDir string) sandbox.Rights {
	r := rightsToStart(s).AlsoWriting(generator.RuntimeDir, t.DropIn, t.EnvFile, t.Files.Merged, metricsDir)
	if p := s.Etcd.Packages; p != nil {
		r = r.AlsoWriting(filepath.Dir(p.File))
	}
	return r
}

// rightsToInspect returns the rights for a command that changes nothing and exits within seconds.
func rightsToInspect(o settings.Options, s settings.Settings, env environ.Vars) sandbox.Rights {
	reads := append(sandbox.SystemFiles(env), s.OwnCerts.CA, s.OwnCerts.Cert, s.OwnCerts.Key, s.Client.CA, s.Client.Cert, s.Client.Key)
	if s.Policy.DataDir != "" {
		reads = append(reads, datadir.Paths(s.Policy.DataDir, s.Policy.WALDir)...)
	}
	if peers := s.PeersFile(); len(peers.Read().Unlisted) > 0 {
		reads = append(reads, string(peers))
	}

	if s.Policy.WhenEmpty {
		reads = append(reads, s.Backup.Directory())
	}

	return sandbox.Rights{Reads: sandbox.Distinct(slices.Concat(reads, o.Files(), s.Bucket.Files())...), Connects: true}
}

// rightsForMetrics returns the rights for the command metrics, which also reads the directory that it
// writes to.
func rightsForMetrics(o settings.Options, s settings.Settings, env environ.Vars, dir string) sandbox.Rights {
	r := rightsToInspect(o, s, env).AlsoWriting(dir)
	r.Reads = sandbox.Distinct(append(r.Reads, dir)...)
	return r
}

// rightsToServe returns the rights for the discovery service once its database is open. It has to
// reread its certificate after a renewal. If its store is an etcd cluster, it also resolves names, so
// it can read all files.
func rightsToServe(o serve.Options) sandbox.Rights {
	if o.Endpoints != "" {
		return rightsToReadAll()
	}
	reads := []string{"/proc", "/usr", "/etc/localtime"}
	for _, file := range []string{o.CertFile, o.KeyFile} {
		if file != "" {
			reads = append(reads, sandbox.RenewalDirs(file)...)
		}
	}
	return sandbox.Rights{Reads: sandbox.Distinct(reads...)}
}

// confiner puts the process into a sandbox.
type confiner struct {
	in     *input
	bucket string // the value of --bucket, for a command that has this flag
	// restrict irrevocably limits the process to the given rights. If nil, there is no sandbox.
	restrict func(sandbox.Rights) error
}

// confine uses Landlock to limit the process to the given rights. It does nothing with
// --discovery-command, whose program may need other rights. If the kernel cannot apply the limits, the
// command continues without them.
func (c *confiner) confine(log *logrus.Logger, r sandbox.Rights) error {
	mode := c.in.options.Landlock
	if err := settings.CheckLandlock(mode); err != nil {
		return err
	}

	switch {
	case c.restrict == nil, mode == "no", c.in.options.Sources.Command != "", mode == "auto" && sandbox.SeccompFiltered():
		return nil
	}

	r, canLogIn := c.prepareBucketLogin(r)
	switch {
	case !canLogIn:
		log.Debug("running without Landlock, because the credential_process of the AWS profile may have to run")
		return nil
	case !r.Reachable():
		log.Debug("running without Landlock, because a file system does not respond")
		return nil
	}

	if err := c.restrict(r); err != nil {
		log.Debugf("running without Landlock: %v", err)
	}

	return nil
}

// prepareBucketLogin adds the rights for logging in to the command's bucket, and reports whether they are enough.
//
// No rights are enough for a credential_process. A command with rightsToInspect runs it now. Other commands do not, because
// they may outlive the keys, and because the start of etcd must not wait for a login.
func (c *confiner) prepareBucketLogin(r sandbox.Rights) (_ sandbox.Rights, canLogIn bool) {
	urls := []string{c.bucket, c.in.options.Sources.DiscoveryURL, backup.ReadConfig(c.in.env).Bucket}
	i := slices.IndexFunc(urls, bucket.IsURL)
	if i < 0 || !r.Connects {
		return r, true
	}

	config := bucket.Config{Env: c.in.env, Root: c.in.hostRoot}
	needs := config.PrepareSandbox()
	if !needs.Program {
		r.Reads = slices.Concat(r.Reads, needs.Caches)
		return r.AlsoWriting(needs.Caches...), true
	}

	at, err := bucket.Parse(urls[i])
	mayRunLong := slices.Contains(r.Reads, sandbox.Everywhere)
	if err != nil || mayRunLong {
		return r, false
	}

	const margin = 5 * time.Minute
	return r, config.LogInEarly(at, c.in.options.Timeout+margin)
}

// confineHost is like confine, for a command that may run etcd to ask for its version. It does nothing
// if the etcd program is a script or a launcher, which may need other access.
func (c *confiner) confineHost(h *host.Host, r sandbox.Rights) error {
	mayEnter := h.PrepareForSandbox()
	if !mayEnter {
		return nil
	}
	return c.confine(h.Log(), r)
}

// confineWithFile is like confineHost, for a command that may also write an endpoints file. It sets up
// no sandbox if a program is run after the write, because that program may need other access.
func (c *confiner) confineWithFile(h *host.Host, r sandbox.Rights, f endpoints.File) error {
	switch {
	case f.Path == "":
		return c.confineHost(h, r)
	case f.Program != "":
		return nil
	}
	return c.confineHost(h, r.AlsoWriting(filepath.Dir(f.Path)))
}
