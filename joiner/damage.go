package joiner

import "fmt"

// The data check predicts that etcd would crash, and that prediction can be wrong. An operator can therefore let etcd
// judge the data itself. This only ever starts the member to which the data belongs: the rules against a second cluster
// still apply, and no change is made to the cluster in order to start a member with such data.

const hintRepair = "to archive the data and join as a new member, run: elastic-etcd repair"

var hintLenient = advise("to start etcd anyway and let it check the data itself, set ELASTIC_ETCD_DATA_CHECK=warn or pass %s=warn", flagDataCheck)

// refuseDamagedData refuses data on which etcd would crash, or would start without its log.
func (o Observation) refuseDamagedData(p Policy) *Plan {
	if o.Disk.MemberID == 0 {
		return refuse(DataDamaged, o.damageText(p), advise("if etcd uses --wal-dir, pass the same %s here; otherwise, %s", flagWALDir, hintRepair))
	}
	return refuse(DataDamaged, o.damageText(p), advise("%s; %s", hintRepair, hintLenient))
}

func (o Observation) damageText(p Policy) string {
	return fmt.Sprintf("the data directory %q is damaged: %s", p.DataDir, o.Disk.Detail)
}

// forbidChangesIfDamaged applies if the data is damaged, but etcd is allowed to try to start on it. It replaces a plan
// that would change anything with a refusal.
func (o Observation) forbidChangesIfDamaged(p Policy, plan *Plan) *Plan {
	if o.Disk.Detail == "" || !plan.Step.Changes() {
		return plan
	}
	return refuse(DataDamaged, fmt.Sprintf("%s; starting etcd requires the step %q first (%s), which is never performed on damaged data", o.damageText(p), plan.Step, plan.Reason), hintRepair)
}

// unlessLenient returns a refusal of the data check, or nil if the operator has turned those refusals into
// warnings.
func (p Policy) unlessLenient(refusal *Plan) *Plan {
	if refusal == nil || p.LenientData {
		return nil
	}
	return refusal.withHint(advise("%s; %s", refusal.advice(), hintLenient))
}

// dataWarnings returns the findings of the data check that did not lead to a refusal.
func (o Observation) dataWarnings(p Policy) (list []string) {
	if o.Disk.Warning != "" {
		list = append(list, o.Disk.Warning)
	}
	const left = "; etcd decides whether it starts"
	if o.Disk.State == DiskData && o.Disk.Detail != "" {
		list = append(list, o.damageText(p)+left)
	}
	c, _ := o.cluster(o.Disk.ClusterID)
	m, _ := c.member(o.Disk.MemberID)
	for _, refusal := range []*Plan{o.checkNotRolledBack(p, c, m), o.checkLostPromotions(p)} {
		if refusal != nil && p.LenientData {
			list = append(list, refusal.Text+left)
		}
	}
	return list
}
