package joiner

import (
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// systemctl disable does not keep etcd off, because another unit may want it, as Patroni's often does. So the commands
// that need a host to stay off write a record, which each start obeys.

// KeptOffFile is the name of the record in the data directory.
const KeptOffFile = "elastic-etcd-off.json"

// KeptOff is the record that keeps a host's etcd from starting. It is a stored format.
type KeptOff struct {
	Time time.Time `json:"time,omitzero"`
	// Collected is the member whose data recover collect has read. It is zero if the host has left its cluster.
	Collected ID `json:"collected,omitempty"`
	// Timers lists the timers of elastic-etcd that leave has disabled.
	Timers []string `json:"timers,omitempty"`
	// File is where the record was found. It is not stored.
	File string `json:"file,omitempty"`
}

// HasLeft reports whether the record is that of leave. r may be nil.
func (r *KeptOff) HasLeft() bool { return r != nil && r.Collected == 0 }

func (d Disk) refuseAfterLeave(p Policy) *Plan {
	return refuse(HostLeft, "this host has left its cluster, so its etcd stays off", p.HowToJoinAgain(d))
}

// HowToJoinAgain is the advice for a host that has left.
func (p Policy) HowToJoinAgain(d Disk) advice.Advice {
	return advice.Of("only if it should join again, run: %s", p.RepairLine(d.MemberID)).If(advice.AsStated)
}

// StaysOff returns the result of leave for a host that has written the record.
func (plan Plan) StaysOff(p Policy, d Disk) Plan {
	plan.Text += ", and its etcd stays off"
	return *plan.summarized("This host is not a member of the cluster any more, and its etcd stays off.").
		followedBy(advice.Of("Only if it should join again, run: %s", p.RepairLine(d.MemberID)).If(advice.AsStated))
}

// IsCollected reports whether recover collect keeps this data from starting without a quorum.
func (d Disk) IsCollected() bool {
	off := d.KeptOff
	isOfThisData := off != nil && !off.HasLeft() && off.Collected == d.MemberID
	return isOfThisData && d.Recovery == nil && !d.Unformed // a cluster that never had a leader is not recovered
}

// HowToEndRecovery returns the two ways on for a disk that IsCollected.
func (d Disk) HowToEndRecovery() advice.Advice {
	return advice.Of("complete the recovery; only if you have given it up, and have applied no plan on any host, "+
		"run this on each collected host, and start etcd: `rm -f %s`", d.KeptOff.File).On(advice.EachHost).If(advice.AsStated)
}

// awaitRecovery keeps a survivor from forming the old cluster again while the operator recovers it from another one.
// It applies only without a quorum. Once one answers, this host either is its member, or has been left behind.
func (r resuming) awaitRecovery() *Plan {
	d := r.o.Disk
	if !d.IsCollected() {
		return nil
	}

	return wait(RecoveryPending,
		fmt.Sprintf("recover collect has read the data in %q, and no quorum of cluster %s answers: "+
			"with other old members, this host could form a second cluster", r.p.DataDir, d.ClusterID), d.HowToEndRecovery())
}
