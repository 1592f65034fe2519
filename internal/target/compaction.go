package target

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/hostconf"
	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

const compactionMode, compactionRetention = "auto-compaction-mode", "auto-compaction-retention"

// WithCompaction adds -auto-compaction to the settings of a start, unless etcd has its own. It goes
// the way of a decision, because an etcd with a configuration file reads no variables.
func (t *Target) WithCompaction(s settings.Settings, retention time.Duration) settings.Settings {
	if retention == 0 || t.Etcd.Explicit(compactionRetention) != "" || t.Etcd.Explicit(compactionMode) == "revision" {
		return s
	}
	text := retention.String()
	if retention%time.Hour == 0 {
		text = strings.TrimSuffix(text, "0m0s")
	}
	_, used := t.Etcd.With([]joiner.Setting{{Flag: compactionMode, Value: "periodic"}, {Flag: compactionRetention, Value: text}})
	s.Derived = slices.Concat(s.Derived, used)
	return s
}

// CheckCompaction warns of an etcd that keeps all revisions, and so fills its quota in the end.
func (t *Target) CheckCompaction(conf *hostconf.Config, s settings.Settings) []hostconf.Finding {
	set, _ := t.Etcd.Lookup(compactionRetention)
	derived := slices.ContainsFunc(s.Derived, func(d joiner.Setting) bool { return d.Flag == compactionRetention })
	compacts := derived || strings.ContainsAny(set.Text, "123456789") // 0, 0h and 0s switch it off
	if compacts || t.Etcd.Unread != nil || !t.Etcd.Followed() || t.servesKubernetes(conf.Root) {
		return nil
	}
	remedy := "set ETCD_AUTO_COMPACTION_RETENTION=1h"
	switch {
	case t.Etcd.File != "":
		remedy = `write auto-compaction-mode: periodic and auto-compaction-retention: "1h" into ` + t.Etcd.File
	case set.Text != "":
		remedy = "change auto-compaction-retention to 1h in " + set.Place
	case t.Etcd.Get(compactionMode) == "revision":
		remedy = "set ETCD_AUTO_COMPACTION_RETENTION=10000"
	}
	return []hostconf.Finding{{Warning: true, Text: "etcd never compacts, so old revisions fill its quota, and then it takes no writes: " + remedy + ", unless a client compacts, as Kubernetes does"}}
}

// servesKubernetes reports whether this looks like a host of Kubernetes, whose API server compacts.
func (t *Target) servesKubernetes(root string) bool {
	_, err := os.Stat(filepath.Join("/", root, "etc/kubernetes/manifests/kube-apiserver.yaml"))
	return err == nil || strings.Contains(t.Etcd.Get("trusted-ca-file"), "/kubernetes/")
}
