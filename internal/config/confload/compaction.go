package confload

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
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
	text := retention.String()
	if retention%time.Hour == 0 {
		text = strings.TrimSuffix(text, "0m0s")
	}
	_, used := etcd.With([]joiner.Setting{{Flag: compactionMode, Value: "periodic"}, {Flag: compactionRetention, Value: text}})
	return used
}

// CheckCompaction warns if etcd keeps all revisions, and would therefore eventually exceed its quota.
func CheckCompaction(conf *conffile.Config, s settings.Settings) []conffile.Finding {
	etcd := s.EtcdConf
	set, _ := etcd.Lookup(compactionRetention)
	derived := slices.ContainsFunc(s.Derived, func(d joiner.Setting) bool { return d.Flag == compactionRetention })
	compacts := derived || strings.ContainsAny(set.Text, "123456789") // 0, 0h and 0s switch it off
	unknown := etcd.ReadErr != nil || !etcd.IsFullyAnalyzed()
	if compacts || unknown || servesKubernetes(etcd, conf.Root) {
		return nil
	}
	remedy := "set ETCD_AUTO_COMPACTION_RETENTION=1h"
	switch {
	case etcd.File != "":
		remedy = `write auto-compaction-mode: periodic and auto-compaction-retention: "1h" into ` + etcd.File
	case set.Text != "":
		remedy = "change auto-compaction-retention to 1h in " + set.Place
	case etcd.Get(compactionMode) == "revision":
		remedy = "set ETCD_AUTO_COMPACTION_RETENTION=10000"
	}
	return []conffile.Finding{{Warning: true, Text: "etcd never compacts, so old revisions will fill its quota, and etcd will then reject all writes: " + remedy + ", unless a client compacts, as Kubernetes does"}}
}

// servesKubernetes reports whether this looks like a Kubernetes host. There, the API server compacts etcd.
func servesKubernetes(etcd etcdconf.Config, root string) bool {
	_, err := os.Stat(filepath.Join("/", root, "etc/kubernetes/manifests/kube-apiserver.yaml"))
	return err == nil || strings.Contains(etcd.Get("trusted-ca-file"), "/kubernetes/")
}
