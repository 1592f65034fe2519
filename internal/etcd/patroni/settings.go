package patroni

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Timeouts are the dynamic settings that determine how long Patroni tolerates an outage of etcd.
type Timeouts struct {
	TTL, LoopWait, Retry time.Duration
}

// MinTTL is the shortest TTL of the leader key with which a primary steps down before the key expires.
func (t Timeouts) MinTTL() time.Duration { return t.LoopWait + 2*t.Retry }

// These are the first releases of Patroni with each change that affects its behavior during an outage of etcd.
var (
	hasFailsafe     = Fix{{3, 0, 0}}
	adjustsTimeouts = Fix{{3, 2, 0}}
	failsafeEngages = Fix{{3, 3, 10}, {4, 0, 9}, {4, 1, 3}} // failsafe mode works even if etcd loses its leader during a lease renewal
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
	if c.hasFix(adjustsTimeouts) {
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
func (c Cluster) HasFailsafe() bool { return c.hasFix(hasFailsafe) }

// FailsafeCondition describes the condition under which failsafe_mode keeps the primary running.
func (c Cluster) FailsafeCondition() string {
	condition := "provided that it can reach all other nodes of Patroni"
	if version, lacks := c.Lacks(failsafeEngages); lacks {
		fixed, _ := failsafeEngages.For(version)
		condition += fmt.Sprintf(" (Patroni %s does not recognize some errors from etcd, and then demotes the primary anyway; this is fixed in %s)", version, fixed)
	}
	return condition
}

// Promotion is a switch to a new timeline. It also occurs when a demoted primary is promoted again.
type Promotion struct {
	Time time.Time // by the clock of that node
	Node string    // empty before Patroni 2.1.1
}

const maxPromotions = 1000

// parseHistory returns the most recent promotions. Each entry is [timeline, LSN, reason, time, node], and the last
// two fields are optional.
func parseHistory(history []byte) (promotions []Promotion) {
	var lines [][5]json.RawMessage
	_ = json.Unmarshal(history, &lines) // Unmarshal keeps the entries that it can decode
	for _, line := range lines[max(len(lines)-maxPromotions, 0):] {
		var p Promotion
		_ = json.Unmarshal(line[4], &p.Node)
		if err := json.Unmarshal(line[3], &p.Time); err == nil && !p.Time.IsZero() {
			promotions = append(promotions, p)
		}
	}
	return promotions
}
