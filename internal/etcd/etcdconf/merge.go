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

// Merged returns the configuration file with its bootstrap settings replaced by a decision. All other keys keep
// their values, even keys that no version of etcd knows.
func (c Config) Merged(d joiner.EtcdConfig) ([]byte, error) {
	merged, err := c.merged(d)
	if err != nil {
		return nil, err
	}
	return yaml.Marshal(merged)
}

func (c Config) merged(d joiner.EtcdConfig) (document, error) {
	if c.ReadErr != nil {
		return nil, c.ReadErr
	}
	merged := document{}
	for key, raw := range c.document {
		if lower := strings.ToLower(key); !slices.Contains(bootstrapFlags, lower) && lower != "discovery-config" {
			merged[key] = raw
		}
	}
	for _, s := range d.Settings() {
		if err := merged.set(s, c.Release); err != nil {
			return nil, err
		}
	}
	if c.lacksGateway(d) {
		merged.replace(gateway, json.RawMessage("true"))
	}
	return merged, nil
}

const gateway = "enable-grpc-gateway"

// lacksGateway reports whether an etcd that uses the secret's certificates may start without the JSON gateway,
// which Patroni needs. etcd 3.4 enables the gateway by default, except when it reads a configuration file.
func (c Config) lacksGateway(d joiner.EtcdConfig) bool {
	hasSecret := slices.ContainsFunc(d.More, func(s joiner.Setting) bool { return s.Flag == "cert-file" })
	mayBe34 := !c.Release.Known() || Before35(c.Release, 0)
	return hasSecret && c.Get(gateway) == "" && mayBe34
}

// MergedJSON is like Merged, but returns JSON, which etcd accepts too.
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
	raw, err := json.Marshal(s.Value)
	switch {
	case err != nil:
		return err
	case s.Flag == allowedCN:
		return d.setAllowedCN(s.Value, etcd)
	case slices.Contains(boolKeys, s.Flag), s.Flag == "auth-token-ttl": // these values are not strings
		raw = []byte(s.Value)
	}
	section, key := keyOf(s.Flag)
	if section == "" {
		d.replace(key, raw)
		return nil
	}
	return d.replaceIn(section, key, raw)
}

// section returns the keys of a section, merged from all spellings of its name.
func (d document) section(name string) (inner document, err error) {
	inner = document{}
	for _, written := range slices.Sorted(maps.Keys(d)) {
		if strings.EqualFold(written, name) && string(d[written]) != "null" {
			err = errors.Join(err, json.Unmarshal(d[written], &inner))
		}
	}
	return inner, err
}

// replaceIn is like replace, for a key within a section. It removes the section if that becomes empty.
func (d document) replaceIn(section, key string, raw json.RawMessage) error {
	inner, err := d.section(section)
	if err != nil {
		return err
	}
	inner.replace(key, raw)
	var whole json.RawMessage
	if len(inner) > 0 {
		whole, err = json.Marshal(inner)
	}
	d.replace(section, whole)
	return err
}

// replace sets a key, and removes its other spellings. A nil value removes the key.
func (d document) replace(key string, raw json.RawMessage) {
	maps.DeleteFunc(d, func(written string, _ json.RawMessage) bool { return strings.EqualFold(written, key) })
	if raw != nil {
		d[key] = raw
	}
}
