package patroni

import (
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/joiner"
)

// Barrier returns a key that keeps the nodes of the cluster in dir from reading etcd until a recovery is complete.
//
// While joiner.RecoveryAlarm is raised, etcd answers reads and rejects writes. A primary that finds no leader key and cannot
// write one concludes that it has lost the election, and demotes itself despite failsafe_mode. But Patroni decodes every value
// in its directory as UTF-8, and if that fails, it behaves as if etcd were still down (_load_cluster in dcs/etcd3.py).
//
// The alarm also keeps etcd from revoking leases. So the key lasts as long as the alarm, and then expires even if recover
// is killed, or if a snapshot with the key is restored.
func Barrier(dir string) revbump.Edit {
	return revbump.Edit{Key: dir + "/elastic-etcd-recovery", Value: "\xff elastic-etcd recover has not finished", Lease: uint64(joiner.RecoveryAlarm)}
}

// failsafeRetryTimeout returns the retry_timeout of a dynamic configuration with failsafe_mode, and otherwise zero.
func failsafeRetryTimeout(config []byte) time.Duration {
	var c Cluster
	c.setConfig(config)
	if !isTrue(strings.Trim(string(object(config)["failsafe_mode"]), `" `)) {
		return 0
	}
	return c.Timeouts.Retry
}
