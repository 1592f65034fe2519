package etcdconf

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/literal"
	"github.com/sttts/elastic-etcd/internal/util/yamlsize"
)

// document is a mapping in a configuration file. etcd converts the file to JSON, and decodes the JSON. As a
// result, keys are case-insensitive, an empty value keeps the default, and a number is not accepted as a string.
type document map[string]json.RawMessage

// sections are the nested mappings in a configuration file. Each maps its keys to the corresponding flags.
var sections = map[string]map[string]string{
	"client-transport-security": {
		"cert-file": "cert-file", "key-file": "key-file", "client-cert-file": "client-cert-file", "client-key-file": "client-key-file",
		"client-cert-auth": "client-cert-auth", "trusted-ca-file": "trusted-ca-file", "auto-tls": "auto-tls",
		"allowed-hostname": "client-cert-allowed-hostname", "ca-file": "ca-file",
	},
	"peer-transport-security": {
		"cert-file": "peer-cert-file", "key-file": "peer-key-file", "client-cert-file": "peer-client-cert-file", "client-key-file": "peer-client-key-file",
		"client-cert-auth": "peer-client-cert-auth", "trusted-ca-file": "peer-trusted-ca-file", "auto-tls": "peer-auto-tls",
		"allowed-cn": "peer-cert-allowed-cn", "allowed-hostname": "peer-cert-allowed-hostname",
		"skip-client-san-verification": "peer-skip-client-san-verification", "ca-file": "peer-ca-file",
	},
}

// keyOf returns the section and the key for a flag in a configuration file. section is "" for the top level.
func keyOf(flag string) (section, key string) {
	for section, keys := range sections {
		for key, f := range keys {
			if f == flag {
				return section, key
			}
		}
	}
	return "", flag
}

// onlyFlags are the flags that have no key in a configuration file. etcd ignores these names there, like all
// unknown keys.
var onlyFlags = []string{"config-file", "client-crl-file", "peer-crl-file"}

// readFile replaces the settings with those from a unit's configuration file. If a user other than root chose the
// file or can replace it, the file is read with the permissions of etcd's user. elastic-etcd later writes a copy of
// the file that etcd's user can read, so it must not be tricked into copying a file that only root may read.
func (c *Config) readFile(path string, chosenByOther bool) {
	c.File = path
	c.beside, c.values = c.values, nil
	untrusted := chosenByOther || boundedfile.OnlyRoot("/", path) != nil
	var reader account.Account
	if untrusted {
		if reader, c.ReadErr = c.User.Account(); c.ReadErr != nil {
			c.ReadErr = fmt.Errorf("etcd's configuration file %s: %w", path, c.ReadErr)
			return
		}
	}
	c.ReadErr = c.parse(reader, untrusted)
}

// parse reads c.File.
func (c *Config) parse(reader account.Account, untrusted bool) error {
	var text []byte
	err := reader.Do(func() (err error) {
		text, err = boundedfile.Read(c.File)
		return err
	})
	if err != nil {
		return fmt.Errorf("etcd's configuration file: %w", err)
	}

	doc, err := parseDocument(text)
	var texts map[string]string
	if err == nil {
		texts, err = doc.settings()
	}

	if err != nil {
		return fmt.Errorf("etcd's configuration file %s: %w", c.File, err)
	}

	c.document = doc
	c.values = map[string]Value{"name": {Text: "default", Place: c.File, Untrusted: untrusted}}
	for flag, text := range texts {
		c.values[flag] = Value{Text: text, From: YAML, Place: c.File, Untrusted: untrusted}
	}

	if c.Get("data-dir") == "" {
		c.values["data-dir"] = Value{Text: c.Get("name") + ".etcd", Place: c.File, Untrusted: untrusted}
	}

	return nil
}

func parseDocument(text []byte) (document, error) {
	if err := yamlsize.Check(text); err != nil {
		return nil, err
	}
	converted, err := yaml.YAMLToJSON(text)
	if err != nil {
		return nil, err
	}
	var doc document
	if json.Unmarshal(converted, &doc) != nil {
		return nil, errors.New(`it has no lines of the form "name: n1". A file with lines such as ETCD_NAME=n1 belongs in EnvironmentFile=`)
	}
	return doc, nil
}

// settings returns the values that are not empty, by the names of their flags.
func (d document) settings() (map[string]string, error) {
	texts := map[string]string{}
	for _, written := range slices.Sorted(maps.Keys(d)) { // if a key has two spellings, etcd uses the last
		key := strings.ToLower(written)
		var err error
		if flags, is := sections[key]; is {
			err = readSection(texts, key, d[written], flags)
		} else if section, _ := keyOf(key); section == "" && !slices.Contains(onlyFlags, key) {
			err = readValue(texts, key, key, d[written])
		}
		if err != nil {
			return nil, err
		}
	}

	return texts, nil
}

func readSection(texts map[string]string, name string, raw json.RawMessage, flags map[string]string) error {
	var section document
	if json.Unmarshal(raw, &section) != nil {
		return fmt.Errorf("%s must have indented lines below it, such as cert-file: FILE", name)
	}
	for _, key := range slices.Sorted(maps.Keys(section)) {
		if flag, known := flags[strings.ToLower(key)]; known {
			if err := readValue(texts, flag, name+"."+key, section[key]); err != nil {
				return err
			}
		}
	}
	return nil
}

func readValue(texts map[string]string, flag, key string, raw json.RawMessage) error {
	if err := checkType(flag, raw); err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}

	var text string
	var list []string
	switch {
	case string(raw) == "null":
		return nil
	case json.Unmarshal(raw, &text) == nil:
	case json.Unmarshal(raw, &list) == nil:
		text = strings.Join(list, ",")
	default:
		text = string(raw)
	}

	if texts[flag] = text; text == "" {
		delete(texts, flag)
	}

	return nil
}

// These settings have the same type in every etcd since 3.4. etcd fails to start if a value has another type.
var (
	stringKeys = strings.Fields(`name data-dir wal-dir listen-peer-urls listen-client-urls listen-metrics-urls initial-advertise-peer-urls
		advertise-client-urls initial-cluster initial-cluster-state initial-cluster-token auto-compaction-mode auto-compaction-retention
		cert-file key-file trusted-ca-file peer-cert-file peer-key-file peer-trusted-ca-file log-level logger auth-token metrics`)
	numberKeys = strings.Fields(`heartbeat-interval election-timeout quota-backend-bytes snapshot-count max-wals max-request-bytes max-txn-ops
		max-snapshots bcrypt-cost backend-batch-limit backend-batch-interval grpc-keepalive-min-time grpc-keepalive-interval grpc-keepalive-timeout`)
	boolKeys = strings.Fields(`client-cert-auth peer-client-cert-auth auto-tls peer-auto-tls force-new-cluster strict-reconfig-check pre-vote enable-pprof
		initial-election-tick-advance enable-grpc-gateway`)
)

func checkType(flag string, raw json.RawMessage) error {
	text := strings.Trim(string(raw), `"`)
	switch {
	case slices.Contains(stringKeys, flag) && json.Unmarshal(raw, new(string)) != nil:
		return errors.New("etcd expects a single string here, and fails to start with a number, a boolean or a list: " +
			"put the value in quotes, with commas between its parts")
	case slices.Contains(numberKeys, flag) && json.Unmarshal(raw, new(int64)) != nil && json.Unmarshal(raw, new(uint64)) != nil:
		if _, err := strconv.ParseInt(text, 10, 64); err == nil {
			return fmt.Errorf("etcd expects a whole number here: write %s without quotes", text)
		}
		return fmt.Errorf("etcd expects a whole number here: %s", NumberAdvice(flag, text, true))
	case slices.Contains(boolKeys, flag) && json.Unmarshal(raw, new(bool)) != nil:
		return fmt.Errorf("etcd expects a boolean here: %s, without quotes", literal.Switch(text, "true", "false"))
	}

	return nil
}
