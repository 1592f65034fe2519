package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// ParseAssignments returns the change for the arguments of config set.
func ParseAssignments(args []string) (clusterconf.Change, error) {
	change := clusterconf.Change{}
	for _, arg := range args {
		name, value, err := parseAssignment(arg)
		if err != nil {
			return nil, err
		}
		if earlier := change[name]; earlier != "" && earlier != value {
			return nil, exit.Usagef("%s is given twice, with different values", name)
		}

		change[name] = value
	}

	return change, nil
}

func parseAssignment(arg string) (_ clusterconf.Name, value string, _ error) {
	name, text, isAssignment := strings.Cut(arg, "=")
	isSecret := secret.LooksLikeSecret(text) || strings.Contains(strings.ToUpper(arg), "AGE-SECRET-KEY-")
	if isSecret { // first, because the other messages quote the argument
		return "", "", exit.Usagef("an argument contains a secret or a private key, which no setting takes")
	}

	s, err := find(name)
	switch {
	case err != nil:
		return "", "", err
	case !isAssignment:
		return "", "", exit.Usagef("%s has no value: write %s=VALUE, without spaces around the equals sign", s.Name, name)
	case text == "":
		return "", "", exit.Usagef("%s has no value", s.Name).WithHintf("to remove it, run: "+
			"`elastic-etcd config unset %s`", name)
	}

	value, err = s.Parse(text)
	if err == nil {
		err = checkValue(s.Name, value)
	}

	if err != nil {
		return "", "", exit.Usagef("%w", err)
	}

	return s.Name, value, nil
}

// checkValue finds the mistakes that the hosts would report only after a minute.
func checkValue(name clusterconf.Name, value string) (err error) {
	switch name {
	case clusterconf.Recipient:
		err = snapfile.Recipients{value}.Check()
		if errors.Is(err, snapfile.ErrMixedKeys) {
			err = fmt.Errorf("%s: %w", name, snapfile.ErrMixedKeys)
		} else if err != nil {
			err = fmt.Errorf("%s cannot be %.80q: a key is mistyped or incomplete", name, value)
		}
	case clusterconf.Bucket:
		_, err = backup.ParseBucket(value)
	}
	return err
}

// ParseNames returns the settings that the arguments of config unset or config show name, each with an empty value.
func ParseNames(args []string) (clusterconf.Change, error) {
	change := clusterconf.Change{}
	for _, arg := range args {
		if name, _, hasValue := strings.Cut(arg, "="); hasValue {
			return nil, exit.Usagef("pass only the name %.80q, without a value", name)
		}

		s, err := find(arg)
		if err != nil {
			return nil, err
		}
		change[s.Name] = ""
	}

	return change, nil
}

// ParseUnset is like ParseNames, and also accepts the settings that a host can only inherit.
func ParseUnset(args []string) (clusterconf.Change, error) {
	change := clusterconf.Change{}
	var others []string
	for _, arg := range args {
		if i := slices.IndexFunc(clusterconf.Removable, func(name clusterconf.Name) bool { return name.Flag() == clusterconf.FlagOf(arg) }); i >= 0 {
			change[clusterconf.Removable[i]] = ""
		} else {
			others = append(others, arg)
		}
	}

	named, err := ParseNames(others)
	maps.Copy(change, named)
	return change, err
}

func find(name string) (clusterconf.Setting, error) {
	s, err := clusterconf.Find(name)
	if err != nil {
		return s, exit.Usagef("%w", err).
			WithHintf("paths, URLs and rarer settings belong in /etc/elastic-etcd/elastic-etcd.conf; " +
				"to see what the cluster can hold, run: `elastic-etcd config set --help`")
	}
	return s, nil
}

// ReadCredentials returns the value of clusterconf.BucketCredentials for the keys in a file.
func ReadCredentials(file string, keys signed.Keys) (string, error) {
	var c clusterconf.Credentials
	var err error
	if c.AccessKeyID, c.SecretAccessKey, err = bucket.ReadKeys(file); err == nil {
		err = c.Check()
	}
	if err != nil {
		return "", exit.Usagef("--bucket-credentials: %w", err)
	}

	return clusterconf.EncryptCredentials(keys, c), nil
}

// display returns a value for the operator, who has no use for a ciphertext, and reads sizes better with a unit.
func display(name clusterconf.Name, value string) string {
	var bytes int64
	_, notNumber := fmt.Sscan(value, &bytes)
	isSize := strings.HasSuffix(string(name), "_BYTES") && notNumber == nil

	switch {
	case name == clusterconf.BucketCredentials && value != "":
		return "(encrypted)"
	case isSize && bytes > 0:
		return fmt.Sprintf("%s (%s)", value, format.Bytes(bytes))
	}
	return value
}
