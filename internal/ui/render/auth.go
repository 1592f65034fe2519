package render

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// AuthMetrics returns the metric that says whether auth is enabled. It returns nothing if the state is unknown, for
// example on a host without a secret, or if auth is off on purpose.
func AuthMetrics(state joiner.AuthState, declined bool) []prometheus.Collector {
	enabled := 0.0
	if state == joiner.AuthOn {
		enabled = 1
	} else if state == "" || declined {
		return nil
	}
	return []prometheus.Collector{hostGauge("auth_enabled", "1 if clients have to log in, 0 if every certificate from the secret may use all keys.", enabled)}
}

// LoginsText describes how much memory the tokens of logins use.
func LoginsText(l joiner.KeptLogins) string {
	return fmt.Sprintf("logins take about %s of each member's memory, and %s if they continue at this rate, because etcd keeps each token for %d seconds",
		format.Bytes(l.Bytes), format.Bytes(l.BytesAtTTL), int64(l.TTL.Seconds()))
}

// LoginsRemedy is the advice for LoginsText. It completes a sentence that begins with "let".
func LoginsRemedy(canConfigure bool) advice.Advice {
	const either = "applications reuse their login, or set a shorter --auth-token-ttl for etcd, such as "
	if canConfigure {
		return advice.Of("%swith: `elastic-etcd config set auth-token-ttl=3600`", either)
	}
	return advice.Of("%sETCD_AUTH_TOKEN_TTL=3600, and run `elastic-etcd restart` on each host", either).On(advice.EachHost)
}
