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
	case slices.Contains(boolKeys, s.Flag), slices.Contains(numberKeys, s.Flag), s.Flag == "auth-token-ttl", s.Flag == "enable-v2": // these values are not strings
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

// allowedCN is the setting that keeps applications away from the peer port. Its spelling in a configuration file
// depends on the release, and etcd either ignores the spellings of other releases or fails to start:
//
//	up to 3.5.13   no key, but etcd decodes the field PeerTLSInfo.AllowedCN of its own struct
//	3.5.14         allowed-cn as a string, which overwrites that field even if the key is missing
//	from 3.5.15    allowed-cn as a list. The field still works, but both together are an error
const allowedCN = "peer-cert-allowed-cn"

// ReadsAllowedNames reports whether a release is known to read allowed-cn and allowed-hostname in a
// configuration file.
func ReadsAllowedNames(etcd joiner.Release) bool { return etcd.Known() && !Before35(etcd, 14) }

// Before35 reports whether a release is known to be older than 3.5.patch.
func Before35(etcd joiner.Release, patch int64) bool {
	earlierPatch := etcd.Minor == 5 && etcd.Patch < patch
	earlier := etcd.Minor < 5 || earlierPatch
	return etcd.Major == 3 && earlier
}

// setAllowedCN writes the setting in the spelling that a release reads. If the release is unknown, it sets
// PeerTLSInfo.AllowedCN, which all releases except 3.5.14 read. If the file already has allowed-cn as a string with
// the same value, that key is kept too: only releases up to 3.5.14 can start with such a file, and 3.5.14 needs the
// key.
func (d document) setAllowedCN(name string, etcd joiner.Release) error {
	section, key := keyOf(allowedCN)
	text, err := json.Marshal(name)
	if err != nil {
		return err
	}

	written, err := d.section(section)
	if err != nil {
		return err
	}

	var inKey, inField json.RawMessage
	switch {
	case !etcd.Known() && string(written[key]) == string(text):
		inKey, inField = text, text
	case !ReadsAllowedNames(etcd):
		inField = text
	case Before35(etcd, 15):
		inKey = text
	default:
		inKey = json.RawMessage("[" + string(text) + "]")
	}

	if err := d.replaceIn(section, key, inKey); err != nil {
		return err
	}

	return d.replaceIn("PeerTLSInfo", "AllowedCN", inField)
}
