package cli

import (
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// defragOptions are the flags of maintain that control defragmentation.
type defragOptions struct{ when, hours, despite string }

// parse returns the defragmentation settings, or nil if defragmentation is disabled.
func (o defragOptions) parse(env environ.Vars) (*joiner.Defrag, error) {
	hours, err := joiner.ParseHours(o.hours)
	if err != nil {
		return nil, exit.Usagef("--defrag-hours: %w", err).About("defrag-hours")
	}
	d := &joiner.Defrag{Hours: hours, Now: o.when == "now"}
	for word := range strings.FieldsSeq(strings.ReplaceAll(o.despite, ",", " ")) {
		risk := joiner.Risk(word)
		if risk != joiner.RiskFewMembers && risk != joiner.RiskDefect {
			return nil, exit.Usagef("--defrag-despite: %q is neither %s nor %s", word, joiner.RiskFewMembers, joiner.RiskDefect).About("defrag-despite")
		}
		d.Despite = append(d.Despite, risk)
	}
	variable := environ.OfFlag("defrag")
	switch {
	case d.Now && env.Get(variable) == "now":
		return nil, exit.Usagef("%s=now would defragment every minute: remove it, and run: elastic-etcd maintain --defrag=now", variable).About("defrag")
	case o.when == "no":
		return nil, nil
	case !d.Now && o.when != "auto" && o.when != "":
		return nil, exit.Usagef("--defrag: %q is not one of auto, now, no", o.when).About("defrag")
	}
	return d, nil
}
