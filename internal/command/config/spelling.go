package config

import (
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// spelling is how a sentence names settings, values and hosts.
type spelling int

const (
	piped spelling = iota // variables, exact values and quoted names, on which scripts may depend
	shown                 // flags, values with units, and plain names
)

func (sp spelling) setting(name clusterconf.Name) string {
	if sp == piped {
		return string(name)
	}
	return name.Flag()
}

func (sp spelling) value(name clusterconf.Name, value string) string {
	number, err := strconv.ParseInt(value, 10, 64)
	switch {
	case sp == piped || err != nil || number <= 0:
	case name == clusterconf.Quota || name == clusterconf.MaxRequest:
		return strings.Replace(format.Bytes(number), ".0 ", " ", 1)
	case name == clusterconf.HeartbeatInterval || name == clusterconf.ElectionTimeout:
		return value + " ms"
	}
	return display(name, value)
}

func (sp spelling) name(name string, id joiner.ID) string {
	if sp == piped {
		return strconv.Quote(name)
	}
	return rolloutexec.HostName(name, id)
}

func (sp spelling) host(m joiner.Member) string {
	if sp == piped {
		return rollout.Name(m)
	}
	return sp.name(m.Name, m.ID)
}

// spellingFor returns the spelling for values that stand side by side. It is exact if rounding would hide a difference.
func spellingFor(name clusterconf.Name, values ...string) spelling {
	exact := map[string]string{}
	for _, value := range values {
		rounded := shown.value(name, value)
		if other, isTaken := exact[rounded]; isTaken && other != value {
			return piped
		}
		exact[rounded] = value
	}
	return shown
}
