package etcdconf

import (
	"regexp"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/literal"
)

// The name of a numeric setting tells its unit.
var (
	inMilliseconds = regexp.MustCompile(`^(heartbeat-interval|election-timeout|proxy-.*)$`)
	namesDuration  = regexp.MustCompile(`-(time|timeout|interval|duration)$`)
)

// TakesDuration reports whether a flag of etcd takes a duration such as 5s. In a configuration file, such a setting is a
// number of nanoseconds.
func TakesDuration(flag string) bool {
	return namesDuration.MatchString(flag) && !inMilliseconds.MatchString(flag)
}

// NumberAdvice says what to write instead of text, which etcd rejects for a setting that takes a number or a duration.
func NumberAdvice(flag, text string, inFile bool) string {
	switch {
	case inMilliseconds.MatchString(flag):
		return literal.Ticks(text, time.Millisecond, "milliseconds")
	case TakesDuration(flag) && inFile:
		return literal.Ticks(text, time.Nanosecond, "nanoseconds")
	case TakesDuration(flag):
		return literal.Duration(text)
	case flag == "auth-token-ttl":
		return literal.Ticks(text, time.Second, "seconds")
	case flag == "self-signed-cert-validity":
		return literal.Ticks(text, 365*24*time.Hour, "years")
	case strings.HasSuffix(flag, "-bytes"):
		return literal.Size(text, 1, "bytes")
	case strings.HasSuffix(flag, "-megabytes"):
		return literal.Size(text, 1<<20, "megabytes")
	}

	return literal.Count(text)
}
