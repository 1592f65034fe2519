package etcdconf

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/sttts/elastic-etcd/joiner"
)

// Merged returns the configuration file with a decision in place of the settings by which etcd
// would find a cluster itself. Other keys keep their values, even those that no etcd knows.
func (c Config) Merged(d joiner.EtcdConfig) ([]byte, error) {
	merged, err := c.merged(d)
	if err != nil {
		return nil, err
	}
	return yaml.Marshal(merged)
}

func (c Config) merged(d joiner.EtcdConfig) (document, error) {
	if c.Unread != nil {
		return nil, c.Unread
	}
	merged := document{}
	for key, raw := range c.document {
		if lower := strings.ToLower(key); !slices.Contains(bootstrap, lower) && lower != "discovery-config" {
			merged[key] = raw
		}
	}
	for _, s := range d.Settings() {
		if err := merged.set(s, c.Release); err != nil {
			return nil, err
		}
	}
	return merged, nil
}

// MergedJSON is Merged as JSON, which etcd reads too.
func (c Config) MergedJSON(d joiner.EtcdConfig) ([]byte, error) {
	merged, err := c.merged(d)
	if err != nil {
		return nil, err
	}
	text, err := json.MarshalIndent(merged, "", "  ")
	return append(text, '\n'), err
}

// set replaces a setting in all its spellings.
func (d document) set(s joiner.Setting, etcd joiner.Release) error {
	section, key := keyOf(s.Flag)
	raw, err := json.Marshal(s.Value)
	switch {
	case slices.Contains(boolKeys, s.Flag), s.Flag == "auth-token-ttl": // no strings
		raw = []byte(s.Value)
	case s.Flag != "peer-cert-allowed-cn":
	case etcd.Major == 3 && (etcd.Minor < 5 || etcd.Minor == 5 && etcd.Patch < 16):
		section, key = "PeerTLSInfo", "AllowedCN" // these have no key for it, but decode the field of their own struct
	default:
		raw, err = json.Marshal([]string{s.Value})
	}
	if err != nil || section == "" {
		d.replace(key, raw)
		return err
	}
	inner := document{}
	for _, written := range slices.Sorted(maps.Keys(d)) {
		if strings.EqualFold(written, section) && string(d[written]) != "null" {
			err = errors.Join(err, json.Unmarshal(d[written], &inner))
		}
	}
	inner.replace(key, raw)
	raw, failed := json.Marshal(inner)
	d.replace(section, raw)
	return errors.Join(err, failed)
}

func (d document) replace(key string, raw json.RawMessage) {
	maps.DeleteFunc(d, func(written string, _ json.RawMessage) bool { return strings.EqualFold(written, key) })
	d[key] = raw
}
