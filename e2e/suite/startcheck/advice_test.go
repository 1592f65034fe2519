package startcheck_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
)

// TestAdviceForValues checks that etcd rejects each value, that the check names the value to write instead, and that etcd
// starts with that one.
func TestAdviceForValues(t *testing.T) {
	ca := newAuthority(t)
	each(t, map[string]string{
		"size":             "QUOTA_BACKEND_BYTES=|4GB|4294967296",
		"milliseconds":     "--election-timeout=|5s|5000",
		"seconds":          "AUTH_TOKEN_TTL=|1h|3600",
		"count":            "MAX_CONCURRENT_STREAMS=|10k|10000",
		"duration":         "GRPC_KEEPALIVE_TIMEOUT=|2min|2m",
		"retention":        "AUTO_COMPACTION_RETENTION=|1d|24h",
		"boolean":          "PRE_VOTE=|yes|true",
		"duration in file": "grpc-keepalive-timeout: |20s|20000000000",
		"later duration":   "experimental-corrupt-check-time: |1h|3600000000000",
		"later number":     "auth-token-ttl: |1h|3600",
	}, func(t *testing.T, version, row string) {
		if !strings.HasPrefix(version, "3.4") && !strings.HasPrefix(version, "3.5") {
			row = strings.TrimPrefix(row, "experimental-")
		}

		parts := strings.Split(row, "|")
		for _, value := range parts[1:] {
			h := newHost(t, version, ca)
			settings := parts[0] + value
			if strings.Contains(settings, ": ") {
				h.write("etcd.yml", []byte(strings.ReplaceAll(yamlPlain, "@", h.ip)+settings+"\n"), 0, 0, 0o644)
				settings = "--config-file=etcd.yml"
			}
			h.set(settings)
			unreadable := etcdconf.OfUnit(h.unit, "").ReadErr
			said := fmt.Sprint(unreadable)
			if unreadable == nil {
				e, _ := h.etcd()
				said = fmt.Sprint(e.Check(t.Context(), h.program))
				needsBinary := !strings.Contains(parts[0], "RETENTION") && !strings.Contains(parts[0], ": ")
				if atResume := fmt.Sprint(e.RejectedValues(t.Context(), h.program.Path)); needsBinary && atResume != said {
					t.Errorf("with %s, a host with data is told %s, and any other %s", value, atResume, said)
				}
				must(t, e.Owner().MakeDirs(e.DataDir, e.WALDir))
			}
			works := h.start().outcome(t, func() bool { return h.answers("2379", "/health") })
			if works != (value == parts[2]) || works == strings.Contains(said, "write "+parts[2]) {
				t.Errorf("with %s, etcd works: %t, and the check says: %s", value, works, said)
			}
		}
	})
}
