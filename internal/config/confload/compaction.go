package confload

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/joiner"
)

const compactionMode, compactionRetention = "auto-compaction-mode", "auto-compaction-retention"

// compaction returns the etcd settings for --auto-compaction, unless etcd's compaction is already configured. They are
// passed to etcd in the same way as the settings for a bootstrap or a join. A plain variable in the configuration would
// not be enough, because an etcd with a configuration file ignores variables.
func compaction(etcd etcdconf.Config, retention time.Duration) []joiner.Setting {
	if retention == 0 || etcd.ExplicitValue(compactionRetention) != "" || etcd.ExplicitValue(compactionMode) == "revision" {
		return nil
	}
	_, used := etcd.With([]joiner.Setting{{Flag: compactionMode, Value: "periodic"}, {Flag: compactionRetention, Value: retentionText(retention)}})
	return used
}

// Retention says what binds a compaction that elastic-etcd makes by itself.
type Retention int

// The retentions.
const (
	KeepsAll         Retention = iota // the operator has turned compaction off, or may have
	ChosenRetention                   // by the operator, or by Kubernetes
	DefaultRetention                  // that of elastic-etcd, or none
)

// RetentionOf returns the retention of this host's etcd.
func RetentionOf(root string, s settings.Settings) Retention {
	etcd := s.EtcdConf
	chosen := etcd.ExplicitValue(compactionRetention)
	if set, _ := etcd.Lookup(compactionRetention); set.From == etcdconf.Cluster && chosen == conffile.SetupCompaction {
		chosen = "" // a host with a hook keeps our default as an inherited setting, and the cluster's own settings come next
	}
	chosen = cmp.Or(chosen, s.Cluster.Copy.Record.Values[clusterconf.CompactionRetention])
	if s.Config != nil {
		if flag := s.Config.Variables().Get(environ.OfFlag("auto-compaction")); flag != conffile.SetupCompaction {
			chosen = cmp.Or(chosen, flag)
		}
	}

	never, _ := NeverCompacts(root, s, joiner.Version{})
	isDerived := slices.ContainsFunc(s.Derived, func(d joiner.Setting) bool { return d.Flag == compactionRetention })
	kubernetesCompacts := !never && !isDerived && etcd.Get(compactionRetention) == ""
	switch {
	case etcd.ReadErr != nil || !etcd.IsFullyAnalyzed(), chosen != "" && !strings.ContainsAny(chosen, "123456789"):
		return KeepsAll
	case chosen != "" || kubernetesCompacts:
		return ChosenRetention
	}
	return DefaultRetention
}

// DefaultCompaction returns the settings with which etcd keeps an hour of history. It returns nil if the operator has made
// a choice, even that of no compaction, or if Kubernetes compacts.
func DefaultCompaction(root string, s settings.Settings) []joiner.Setting {
	never, _ := NeverCompacts(root, s, joiner.Version{})
	hasFlag := s.Config != nil && s.Config.Variables().Get(environ.OfFlag("auto-compaction")) != ""
	if !never || hasFlag || s.EtcdConf.Get(compactionRetention) != "" {
		return nil
	}
	return compaction(s.EtcdConf, time.Hour)
}

func retentionText(retention time.Duration) string {
	if retention%time.Hour == 0 {
		return strings.TrimSuffix(retention.String(), "0m0s")
	}
	return retention.String()
}

// NeverCompacts reports whether etcd keeps all revisions, and is not known to serve a Kubernetes that compacts it. This
// host's files are below the directory root. version is that of its etcd, or zero.
func NeverCompacts(root string, s settings.Settings, version joiner.Version) (never, clientsCannotCompact bool) {
	etcd := s.EtcdConf
	set, _ := etcd.Lookup(compactionRetention)
	derived := set.From != etcdconf.Cluster && slices.ContainsFunc(s.Derived, func(d joiner.Setting) bool { return d.Flag == compactionRetention })
	hasRetention := strings.ContainsAny(set.Text, "123456789") // 0, 0h and 0s switch it off
	compacts := derived || (hasRetention && !lacksMode(etcd, version) && !hasDurationForRevisions(etcd))
	unknown := etcd.ReadErr != nil || !etcd.IsFullyAnalyzed()
	manifest, err := boundedfile.Read(filepath.Join("/", root, apiServerManifest))
	hasManifest := err == nil || errors.Is(err, fs.ErrPermission)
	servesKubernetes := hasManifest || strings.Contains(etcd.Get("trusted-ca-file"), "/kubernetes/")
	// With auth, only root may compact. The flags that client add prints turn the API server's compaction off.
	clientsCannotCompact = s.SecretMode == settings.SecretIssues || s.Credentials.User != "" || compactionOff.Match(manifest)
	kubernetesCompacts := servesKubernetes && !clientsCannotCompact
	return !compacts && !unknown && !kubernetesCompacts, clientsCannotCompact
}

// lacksMode reports whether etcd ignores a retention because it has no unit. In a configuration file, the mode has no default
// before 3.6. We do not supply one, because that would discard a history that clients have been able to read so far.
func lacksMode(etcd etcdconf.Config, version joiner.Version) bool {
	number, _ := strconv.Atoi(etcd.Get(compactionRetention))
	hasNoDefault := etcd.File != "" && version.Major == 3 && version.Minor < 6
	return number > 0 && hasNoDefault && etcd.Get(compactionMode) == ""
}

// hasDurationForRevisions reports whether etcd keeps one revision for each nanosecond of the retention.
func hasDurationForRevisions(etcd etcdconf.Config) bool {
	duration, _ := time.ParseDuration(etcd.Get(compactionRetention))
	return duration >= time.Second && etcd.Get(compactionMode) == "revision"
}

// CheckCompaction warns if etcd keeps all revisions, and would therefore eventually exceed its quota.
func CheckCompaction(conf *conffile.Config, s settings.Settings, version joiner.Version) []conffile.Finding {
	never, clientsCannotCompact := NeverCompacts(conf.Root, s, version)
	if !never {
		return nil
	}

	etcd := s.EtcdConf
	set, _ := etcd.Lookup(compactionRetention)
	remedy := "set ETCD_AUTO_COMPACTION_RETENTION=1h"
	switch {
	case set.From == etcdconf.Cluster:
		remedy = "change that with elastic-etcd config set auto-compaction-retention=1h"
	case lacksMode(etcd, version):
		remedy = "before 3.6, it ignores a retention without a mode, so write auto-compaction-mode: periodic into " + etcd.File
	case hasDurationForRevisions(etcd):
		remedy = "in the mode revision, change auto-compaction-retention to a number such as 10000 in " + set.Place
	case s.HasSecret() && set.Text == "" && etcd.Get(compactionMode) != "revision":
		remedy = "set it for all hosts of the running cluster with elastic-etcd config set auto-compaction-retention=1h"
	case etcd.File != "" && DefaultCompaction(conf.Root, s) != nil: // this is the line that adopt --all adds
		remedy = "set " + environ.OfFlag("auto-compaction") + "=" + conffile.SetupCompaction +
			" in the configuration of elastic-etcd"
	case etcd.File != "":
		remedy = `write auto-compaction-mode: periodic and auto-compaction-retention: "1h" into ` + etcd.File
	case set.Text != "":
		remedy = "change auto-compaction-retention to 1h in " + set.Place
	case etcd.Get(compactionMode) == "revision":
		remedy = "set ETCD_AUTO_COMPACTION_RETENTION=10000"
	}

	if !clientsCannotCompact {
		remedy += ", unless a client compacts, as Kubernetes does"
	}

	return []conffile.Finding{{Warning: true, Text: "etcd never compacts, so old revisions will fill its quota, and etcd will then reject all writes: " + remedy}}
}

// apiServerManifest is the static pod in which kubeadm runs kube-apiserver.
const apiServerManifest = "etc/kubernetes/manifests/kube-apiserver.yaml"

// compactionOff matches the flag with which kube-apiserver does not compact etcd.
var compactionOff = regexp.MustCompile(`(?m)^[^#\n]*--etcd-compaction-interval[= ]["']?(0[hms]?)+(["',\s\]]|$)`)
