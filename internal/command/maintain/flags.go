package maintain

import (
	"cmp"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// DefragOptions are the flags of maintain that control defragmentation.
type DefragOptions struct{ When, Hours, Despite string }

// Parse returns the defragmentation settings, or nil if defragmentation is disabled.
func (o DefragOptions) Parse(env environ.Vars) (*joiner.Defrag, error) {
	hours, err := joiner.ParseHours(o.Hours)
	if err != nil {
		return nil, exit.Usagef("--defrag-hours: %w", err).About("defrag-hours")
	}

	d := &joiner.Defrag{Hours: hours, Now: o.When == "now"}
	for word := range strings.FieldsSeq(strings.ReplaceAll(o.Despite, ",", " ")) {
		risk := joiner.Risk(word)
		if risk != joiner.RiskFewMembers && risk != joiner.RiskDefect {
			return nil, exit.Usagef("--defrag-despite: %q is neither %s nor %s", word, joiner.RiskFewMembers, joiner.RiskDefect).About("defrag-despite")
		}
		d.Despite = append(d.Despite, risk)
	}

	variable := environ.OfFlag("defrag")
	switch {
	case d.Now && strings.EqualFold(env.Get(variable), "now"):
		return nil, exit.Usagef("%s=now would defragment every minute: remove it, and run: "+
			"`elastic-etcd maintain --defrag=now`", variable).About("defrag")
	case o.When == "no":
		return nil, nil
	case !d.Now && o.When != "auto" && o.When != "":
		return nil, exit.Usagef("--defrag: %q is not one of auto, now, no", o.When).About("defrag")
	}

	return d, nil
}

// The values of --hashes.
const (
	HashesDaily = "daily"
	HashesNow   = "now"
	HashesNo    = "no"
)

// CheckHashes rejects an unknown value of --hashes.
func CheckHashes(when string) error {
	if when != HashesDaily && when != HashesNow && when != HashesNo {
		return exit.Usagef("--hashes=%s is not daily, now or no", when).About("hashes")
	}
	return nil
}

// CheckVariables returns the errors that maintain would report for the variables of a host's configuration. Some
// entries may be nil.
func CheckVariables(env environ.Vars) []error {
	value := func(flag string) string { return env.Get(environ.OfFlag(flag)) }
	keyword := func(flag string) string { return strings.ToLower(value(flag)) }
	_, err := DefragOptions{When: keyword("defrag"), Hours: value("defrag-hours"), Despite: value("defrag-despite")}.Parse(env)
	return []error{err, CheckHashes(cmp.Or(keyword("hashes"), HashesDaily))}
}
