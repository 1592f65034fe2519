package environ

import (
	"fmt"
	"slices"
	"strings"
)

// InFile appends to a hint the names that its flags have in the host's configuration file.
func InFile(hint string, flags []string) string {
	var names []string
	for _, flag := range flags {
		if name := OfFlag(flag); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return hint
	}
	return fmt.Sprintf("%s (in /etc/elastic-etcd/elastic-etcd.conf: %s)", hint, strings.Join(names, ", "))
}
