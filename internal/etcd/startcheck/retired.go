package startcheck

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// Retired is a setting that a minor version of etcd 3 has removed. The tests in e2e/suite/startcheck compare the
// table with real servers.
type Retired struct {
	Flag      string
	RemovedIn int64 // the first minor version without the setting
	// Successor is the flag that replaces the setting and accepts the same value. Gate is the feature gate that
	// replaces it. Since is the first minor version that has the replacement.
	Successor, Gate string
	Since           int64
	// Value is the value for the successor, if that differs from the old value.
	Value string
	// NoEffectAt is the value with which the setting has no effect, so that removing it changes nothing. It may be
	// anyValue.
	NoEffectAt string
}

const anyValue = "*"

// RetiredSettings returns the settings that etcd 3.5 to 3.7 have removed. It omits the settings that elastic-etcd
// overrides anyway, such as --discovery.
func RetiredSettings() []Retired {
	all := []Retired{
		{Flag: "debug", RemovedIn: 5, Successor: "log-level", Value: "debug", Since: 4, NoEffectAt: "false"},
		{Flag: "log-output", RemovedIn: 5, Successor: "log-outputs", Since: 4, NoEffectAt: "default"},
		{Flag: "log-package-levels", RemovedIn: 5, NoEffectAt: anyValue},
		{Flag: "next-cluster-version-compatible", RemovedIn: 5, NoEffectAt: anyValue},
		{Flag: "experimental-backend-bbolt-freelist-type", RemovedIn: 5, Successor: "backend-bbolt-freelist-type", Since: 5, NoEffectAt: "map"},
		{Flag: "enable-v2", RemovedIn: 6, NoEffectAt: "false"},
		{Flag: "experimental-enable-v2v3", RemovedIn: 6},
		{Flag: catchUpKey, RemovedIn: 7, Successor: "snapshot-catchup-entries", Since: 6, NoEffectAt: "5000"},
	}
	for _, name := range strings.Fields("dial-timeout failure-wait read-timeout refresh-interval write-timeout") {
		all = append(all, Retired{Flag: "proxy-" + name, RemovedIn: 6, NoEffectAt: anyValue})
	}
	for _, plain := range [][2]string{
		{"bootstrap-defrag-threshold-megabytes", "0"}, {"compact-hash-check-time", "1m"}, {"compaction-batch-limit", "1000"},
		{"compaction-sleep-interval", "10ms"}, {"corrupt-check-time", "0"}, {"distributed-tracing-address", "localhost:4317"},
		{"distributed-tracing-instance-id", ""}, {"distributed-tracing-sampling-rate", "0"}, {"distributed-tracing-service-name", "etcd"},
		{"downgrade-check-time", "5s"}, {"enable-distributed-tracing", "false"}, {"memory-mlock", "false"},
		{"peer-skip-client-san-verification", "false"}, {"snapshot-catchup-entries", "5000"}, {"warning-apply-duration", "100ms"},
		{"warning-unary-request-duration", "300ms"}, {"watch-progress-notify-interval", "10m"},
	} {
		all = append(all, Retired{Flag: "experimental-" + plain[0], RemovedIn: 7, Successor: plain[0], Since: 6, NoEffectAt: plain[1]})
	}
	for _, gated := range [][3]string{
		{"compact-hash-check-enabled", "CompactHashCheck", "false"}, {"enable-lease-checkpoint", "LeaseCheckpoint", "false"},
		{"enable-lease-checkpoint-persist", "LeaseCheckpointPersist", "false"}, {"initial-corrupt-check", "InitialCorruptCheck", "false"},
		{"stop-grpc-service-on-defrag", "StopGRPCServiceOnDefrag", "false"}, {"txn-mode-write-with-shared-buffer", "TxnModeWriteWithSharedBuffer", "true"},
	} {
		all = append(all, Retired{Flag: "experimental-" + gated[0], RemovedIn: 7, Gate: gated[1], Since: 6, NoEffectAt: gated[2]})
	}
	return all
}

// catchUpKey is how a configuration file spells --experimental-snapshot-catchup-entries.
const catchUpKey = "experimental-snapshot-catch-up-entries"

// newIn36 are the flags that etcd 3.6 has added and that replace no older flag. They are lost in a downgrade.
var newIn36 = []string{"feature-gates", "log-format", "max-learners"}

func findRetired(flag string) (Retired, bool) {
	all := RetiredSettings()
	if i := slices.IndexFunc(all, func(r Retired) bool { return r.Flag == flag }); i >= 0 {
		return all[i], true
	}
	return Retired{}, false
}

// knownToLack reports whether, according to the tables in this file, a minor version of etcd 3 lacks a setting.
func knownToLack(minor int64, flag string) bool {
	if minor < 6 && slices.Contains(newIn36, flag) {
		return true
	}
	return slices.ContainsFunc(RetiredSettings(), func(r Retired) bool {
		removed := r.Flag == flag && minor >= r.RemovedIn
		notYetAdded := r.Successor == flag && minor < r.Since
		return removed || notYetAdded
	})
}

// hasNoEffect reports whether etcd behaves the same with this value as without the setting.
func (r Retired) hasNoEffect(value string) bool {
	if on, err := strconv.ParseBool(value); err == nil && strconv.FormatBool(on) == r.NoEffectAt {
		return true
	}
	length, err := time.ParseDuration(value)
	idleLength, idleErr := time.ParseDuration(r.NoEffectAt)
	sameLength := err == nil && idleErr == nil && length == idleLength
	return r.NoEffectAt == anyValue || value == r.NoEffectAt || value == "" || sameLength
}
