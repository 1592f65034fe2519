// Package environ reads the environment variables of one run. Commands get them as a value, so
// that tests can run side by side, and so that untrusted variables can be dropped.
package environ

import "strings"

// Vars holds variables as NAME=value. The first of a name counts, as in
// os.Getenv.
type Vars []string

func (e Vars) Lookup(name string) (value string, found bool) {
	for _, kv := range e {
		if value, found := strings.CutPrefix(kv, name+"="); found {
			return value, true
		}
	}
	return "", false
}

// Prefix starts the variables of elastic-etcd.
const Prefix = "ELASTIC_ETCD_"

// Password holds the password. Other users can read command lines, and with
// them a password in -user=NAME:PASSWORD.
const Password = "ELASTIC_ETCD_PASSWORD"

// DiscoverySecret holds the admin secret of a token, instead of a file.
const DiscoverySecret = "ELASTIC_ETCD_DISCOVERY_SECRET"

// Get returns the value of a variable, "" if it is not set.
func (e Vars) Get(name string) string {
	value, _ := e.Lookup(name)
	return value
}

// OfFlag returns the variable that sets a flag: ELASTIC_ETCD_DATA_DIR for data-dir.
func OfFlag(flag string) string { return Prefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_")) }
