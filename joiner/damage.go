package joiner

import "fmt"

// The check of this host's data predicts that etcd would end, and may be wrong. So an operator
// can leave the verdict to etcd. That only ever starts the member that the data is of: the rules
// against two clusters apply as before, and nothing is changed for the sake of such data.

const hintRepair = "to archive the data and join as a new member, run: elastic-etcd repair"

var hintLenient = advise("to start etcd anyway and let it check the data itself, set ELASTIC_ETCD_DATA_CHECK=warn or pass %s=warn", flagDataCheck)

// damaged refuses data on which etcd would end, or would start without its log.
func (o Observation) damaged(p Policy) *Plan {
	if o.Disk.MemberID == 0 {
		return refuse(DataDamaged, o.damage(p), advise("if etcd uses --wal-dir, pass the same %s here; otherwise, %s", flagWALDir, hintRepair))
	}
	return refuse(DataDamaged, o.damage(p), advise("%s; %s", hintRepair, hintLenient))
}

func (o Observation) damage(p Policy) string {
	return fmt.Sprintf("the data directory %q is damaged: %s", p.DataDir, o.Disk.Detail)
}

// despiteDamage lets a plan for data whose damage is left to etcd pass if it changes nothing.
func (o Observation) despiteDamage(p Policy, plan *Plan) *Plan {
	if o.Disk.Detail == "" || !plan.Step.Changes() {
		return plan
	}
	return refuse(DataDamaged, fmt.Sprintf("%s; starting etcd requires the step %q first (%s), which is never performed on damaged data", o.damage(p), plan.Step, plan.Reason), hintRepair)
}

// unlessLenient returns a refusal that rests on the check of the data, or nil if the operator
// has turned that into warnings.
func (p Policy) unlessLenient(refusal *Plan) *Plan {
	if refusal == nil || p.LenientData {
		return nil
	}
	return refusal.withHint(advise("%s; %s", refusal.advice(), hintLenient))
}

// dataWarnings returns what the check of the data has found and not refused.
func (o Observation) dataWarnings(p Policy) (list []string) {
	if o.Disk.Warning != "" {
		list = append(list, o.Disk.Warning)
	}
	const left = "; etcd decides whether it starts"
	if o.Disk.State == DiskData && o.Disk.Detail != "" {
		list = append(list, o.damage(p)+left)
	}
	c, _ := o.cluster(o.Disk.ClusterID)
	m, _ := c.member(o.Disk.MemberID)
	for _, refusal := range []*Plan{o.rolledBack(p, c, m), o.endsByLearners(p)} {
		if refusal != nil && p.LenientData {
			list = append(list, refusal.Text+left)
		}
	}
	return list
}
