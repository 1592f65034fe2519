package remoterestore

import (
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/joiner"
)

// stoppedGrace is how long a heartbeat counts although its writer has marked it as stopped. That member may have been
// cut off from others that still run, and they contradict it only at their next maintain, which runs once a minute.
const stoppedGrace = 75 * time.Second

// Life is the evidence that a cluster of the token runs. It must be collected after the Record that it is used with,
// because a request becomes done only after the first heartbeat of its cluster.
type Life struct {
	Heartbeat    buckettoken.Heartbeat
	HasSnapshots bool   // only needed if there is no heartbeat
	Answers      string // the address of a member that answers, or ""
}

// Cluster returns the cluster that has written the last heartbeat, or zero if that cannot be verified.
func (l Life) Cluster() joiner.ID {
	if !l.Heartbeat.Verified {
		return 0
	}
	return l.Heartbeat.Cluster
}

// IsUsed reports whether the token has had a cluster.
func (l Life) IsUsed() bool { return l.Heartbeat.Exists || l.HasSnapshots }

// Sign describes why a member may be running. It returns "" if nothing suggests that.
func (l Life) Sign() string {
	switch h := l.Heartbeat; {
	case l.Answers != "":
		return "a member of the cluster answers at " + l.Answers
	case h.Alive():
		return fmt.Sprintf("a member wrote a heartbeat to the bucket within the last %s, "+
			"so the cluster may be running although it does not answer", buckettoken.HeartbeatTTL)
	case h.Exists && h.Age < stoppedGrace:
		return fmt.Sprintf("a member powered off within the last %s, and others that may still be running get that long to write a heartbeat", stoppedGrace)
	}
	return ""
}
