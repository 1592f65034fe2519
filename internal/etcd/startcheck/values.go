package startcheck

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.uber.org/zap/zapcore"

	"github.com/sttts/elastic-etcd/internal/util/literal"
	"github.com/sttts/elastic-etcd/joiner"
)

// values checks settings that etcd parses and then rejects.
func (c *check) values() {
	c.timing()
	c.durationsInFile()
	if mode := c.text("auto-compaction-mode"); !slices.Contains([]string{"", "periodic", "revision"}, mode) {
		c.failf("auto-compaction-mode", "is %q: write periodic or revision", mode)
	}

	if retention := c.text("auto-compaction-retention"); retention != "" {
		_, notNumber := strconv.Atoi(retention)
		if _, err := time.ParseDuration(retention); err != nil && notNumber != nil {
			advise := literal.Duration
			if c.text("auto-compaction-mode") == "revision" {
				advise = literal.Count
			}
			c.failf("auto-compaction-retention", "is %q: %s", retention, advise(retention))
		}
	}

	level := c.text("log-level")
	wrongCase := c.is34() && level != strings.ToLower(level)
	if _, err := zapcore.ParseLevel(level); err != nil || wrongCase {
		c.failf("log-level", "is %q: write debug, info, warn or error", level)
	}

	if logger := c.text("logger"); logger != "" && logger != "zap" && c.isAtLeast(5) {
		c.failf("logger", "is %q, but etcd %s supports only zap: remove it", logger, c.version)
	}
}

// timing checks the heartbeat interval and the election timeout, which are in milliseconds.
func (c *check) timing() {
	const heartbeatsPerElection, longestElection = 5, 50000
	heartbeat, heartbeatKnown := c.number("heartbeat-interval", 100)
	election, electionKnown := c.number("election-timeout", 1000)
	switch {
	case heartbeatKnown && heartbeat == 0:
		c.failf("heartbeat-interval", "must be above 0")
	case electionKnown && election > longestElection:
		c.failf("election-timeout", "is %d ms, but etcd accepts at most %d", election, longestElection)
	case heartbeatKnown && electionKnown && election < heartbeatsPerElection*heartbeat:
		flag := "election-timeout"
		if !c.isSet(flag) {
			flag = "heartbeat-interval"
		}
		c.failf(flag, "is out of range: the election-timeout (%d ms) must be at least %d times the heartbeat-interval (%d ms)",
			election, heartbeatsPerElection, heartbeat)
	}
}

func (c *check) number(flag string, byDefault uint64) (n uint64, known bool) {
	if c.isKnownUnset(flag) {
		return byDefault, true
	}
	n, err := strconv.ParseUint(c.text(flag), 0, 32)
	return n, err == nil
}

// Quota returns the database size at which this etcd would raise the NOSPACE alarm.
func (e Etcd) Quota() joiner.Quota {
	const flag, byDefault = "quota-backend-bytes", 2 << 30
	c := check{Etcd: e}
	if e.settings == nil { // no etcd is about to start
		return joiner.Quota{}
	}

	if !c.isSet(flag) {
		return joiner.Quota{Bytes: byDefault, Assumed: e.mayBeIncomplete || e.hasUnknownWrapper}
	}

	bytes, err := strconv.ParseInt(c.text(flag), 0, 64)
	if err != nil || bytes < 0 {
		return joiner.Quota{}
	}

	bytes = cmp.Or(bytes, byDefault)
	return joiner.Quota{Bytes: bytes, Assumed: e.hasUnknownWrapper}
}
