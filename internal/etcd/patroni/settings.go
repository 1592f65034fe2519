package patroni

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Timeouts are the dynamic settings that decide for how long Patroni can do without etcd.
type Timeouts struct {
	TTL, LoopWait, Retry time.Duration
}

// LeastTTL is the shortest life of the leader key with which a primary steps down before the key expires.
func (t Timeouts) LeastTTL() time.Duration { return t.LoopWait + 2*t.Retry }

// The releases of Patroni that matter when etcd fails.
var (
	hasFailsafe     = Fix{{3, 0, 0}}
	adjustsTimeouts = Fix{{3, 2, 0}}
	failsafeEngages = Fix{{3, 3, 10}, {4, 0, 9}, {4, 1, 3}} // also if etcd loses its leader during a renewal
)

// setConfig reads the dynamic settings. It is as lenient as Patroni, which ignores a setting that it cannot read.
func (c *Cluster) setConfig(config []byte) {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(config, &fields) // without fields, the defaults apply
	text := func(name string) string { return strings.Trim(string(fields[name]), `" `) }
	seconds := func(name string, usual time.Duration) time.Duration {
		const day = 24 * 60 * 60
		if n, err := strconv.ParseFloat(text(name), 64); err == nil && n >= 1 {
			return time.Duration(min(n, day)) * time.Second
		}
		return usual * time.Second
	}
	c.Paused = isTrue(text("pause"))
	c.Failsafe = isTrue(text("failsafe_mode")) && c.HasFailsafe()
	c.Timeouts = Timeouts{TTL: seconds("ttl", 30), LoopWait: seconds("loop_wait", 10), Retry: seconds("retry_timeout", 10)}
	if c.has(adjustsTimeouts) {
		c.Timeouts = c.Timeouts.adjusted()
	}
}

// adjusted follows _validate_and_adjust_timeouts in Patroni's config.py, which shortens loop_wait first.
func (t Timeouts) adjusted() Timeouts {
	t.TTL = max(t.TTL, 20*time.Second)
	t.Retry = max(t.Retry, 3*time.Second)
	if time.Second+2*t.Retry > t.TTL {
		return Timeouts{t.TTL, time.Second, ((t.TTL - time.Second) / 2).Truncate(time.Second)}
	}
	t.LoopWait = min(t.LoopWait, t.TTL-2*t.Retry)
	return t
}

// HasFailsafe reports whether all nodes know the setting failsafe_mode.
func (c Cluster) HasFailsafe() bool { return c.has(hasFailsafe) }

// FailsafeCondition says when failsafe_mode keeps the primary.
func (c Cluster) FailsafeCondition() string {
	condition := "provided that it can reach all other nodes of Patroni"
	if version, lacks := c.Lacks(failsafeEngages); lacks {
		fixed, _ := failsafeEngages.For(version)
		condition += fmt.Sprintf(" (Patroni %s misses some errors of etcd, and then demotes it all the same, which %s has fixed)", version, fixed)
	}
	return condition
}

// Promotion is a switch to a new timeline. A primary that was demoted and is promoted again makes one too.
type Promotion struct {
	Time time.Time // by the clock of that node
	Node string    // empty before Patroni 2.1.1
}

const maxPromotions = 1000

// parseHistory returns the last promotions. A line is [timeline, LSN, reason, time, node], and may end after the reason.
func parseHistory(history []byte) (promotions []Promotion) {
	var lines [][5]json.RawMessage
	_ = json.Unmarshal(history, &lines) // it keeps the lines that it can read
	for _, line := range lines[max(len(lines)-maxPromotions, 0):] {
		var p Promotion
		_ = json.Unmarshal(line[4], &p.Node)
		if err := json.Unmarshal(line[3], &p.Time); err == nil && !p.Time.IsZero() {
			promotions = append(promotions, p)
		}
	}
	return promotions
}
