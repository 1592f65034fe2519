package unitfile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// Conflicts returns an error if variables in environ would override the configuration. The error names the
// variables and says how to unset them. Only the formats Env and Flags are checked, because a shell then
// starts etcd in this same environment. With a drop-in or a configuration file, etcd runs in a different
// environment.
func Conflicts(f Format, environ []string, c joiner.EtcdConfig) error {
	if f != Env && f != Flags {
		return nil
	}
	var bad []string
	for _, e := range environ {
		name, value, _ := strings.Cut(e, "=")
		if overridesConfig(f, name, value, c) {
			bad = append(bad, name)
		}
	}
	if len(bad) == 0 {
		return nil
	}
	slices.Sort(bad)
	names := strings.Join(slices.Compact(bad), " ")
	if slices.Contains(bad, "ETCD_CONFIG_FILE") {
		return fmt.Errorf("etcd would also read %s from the environment: use -o yaml, and start etcd with the file that it prints, or unset %s", names, names)
	}
	return fmt.Errorf("etcd would also read %s from the environment: unset %s", names, names)
}

func overridesConfig(f Format, name, value string, c joiner.EtcdConfig) bool {
	// Since 3.4, etcd fails if a variable and the flag of the same name are both set,
	// even to an empty or the same value.
	if f == Flags && slices.ContainsFunc(c.Settings(), func(s joiner.Setting) bool { return name == Variable(s.Flag) }) {
		return true
	}
	if value == "" {
		return false // etcd treats it as unset
	}
	switch name {
	case "ETCD_DISCOVERY", "ETCD_DISCOVERY_SRV", "ETCD_DISCOVERY_TOKEN", "ETCD_DISCOVERY_ENDPOINTS":
		return true // fatal or ignored, depending on the version
	case "ETCD_CONFIG_FILE":
		return true // etcd would ignore all other settings, and bootstrap a new cluster
	case "ETCD_DISCOVERY_FALLBACK":
		return value != "exit" // fatal since 3.6
	case "ETCD_PROXY":
		return value != "off" // up to 3.5, etcd would start as a proxy
	case "ETCD_FORCE_NEW_CLUSTER":
		forced, err := strconv.ParseBool(value)
		return forced || err != nil
	case "ETCD_DATA_DIR":
		return c.DataDir == "" // etcd and elastic-etcd would use different directories
	case "ETCD_WAL_DIR":
		return c.WALDir == "" // as for ETCD_DATA_DIR
	}
	return false
}
