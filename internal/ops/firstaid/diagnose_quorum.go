package firstaid

// The troubles of a cluster without a quorum.

import (
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/startblock"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

func (e examination) noQuorum() *advice.Form {
	s, disk := e.Status, e.Seen.Disk
	// If the cluster hides its members or rejects the password, the observation does not show whether it has a quorum.
	_, isShutOut := joiner.ShutOut(e.Policy, e.Seen)
	if s.Quorum || s.Slow || isShutOut {
		return nil
	}

	if disk.State != joiner.DiskData || disk.Removed {
		return e.noQuorumAndNoData()
	}

	voters := filter.Drop(e.members(), func(m joiner.Member) bool { return m.Learner })
	others := filter.Drop(voters, func(m joiner.Member) bool { return m.ID == disk.MemberID })
	silent := filter.Keep(others, func(m joiner.Member) bool { return m.Health.Reached == "" })
	form := &advice.Form{Verdict: "No quorum: the cluster accepts no writes"}
	if len(silent) > 0 {
		form.Cause = fmt.Sprintf("%d of the %d members must be up, and there is no answer from %s.",
			len(voters)/2+1, len(voters), e.names(silent))
	}

	if !disk.Running {
		e.addStart(form)
	}

	form.Steps = append(form.Steps, e.stepsForOthers(voters, silent, len(silent) == len(others))...)
	return form
}

// addStart describes this host's stopped etcd, and how to start it.
func (e examination) addStart(form *advice.Form) {
	form.Cause = strings.TrimSpace("This host's etcd is stopped, and has its data. " + form.Cause)
	form.Effect, form.Cause = form.Cause, e.lastErrorText()
	form.Steps = []advice.Advice{advice.Of("start etcd on this host: `%s`", e.start("--no-block"))}

	if e.LastError != "" {
		form.Steps = []advice.Advice{advice.Of("remove that cause, and start etcd: `%s`", e.start("--no-block"))}
		// The first member of a cluster that has grown from one member may still list only itself in initial-cluster.
		// If it loses its data, it bootstraps a cluster of its own, and the messages of the other members then crash
		// it.
		if e.knowsNoOtherMember() {
			form.Verdict = "This host's etcd has failed, and knows of no other member"
			form.Steps = []advice.Advice{nameOtherMember, form.Steps[0]}
		}
	}

	// Two blocked hosts that start while the recovered one does not answer would form the old cluster again.
	if e.isBlocked {
		form.Steps = []advice.Advice{
			advice.Of("if another host has been recovered, or is about to be, leave etcd off here. " +
				"Once that host serves clients, see how to join it: `elastic-etcd doctor`").If(advice.AsStated),
			advice.Of("only if no other host is recovered, start etcd here: `%s`", e.start("--no-block")).If(advice.AsStated),
		}
	}
}

// stepsForOthers returns the steps for the voters that do not answer. isAlone means that no other voter does.
func (e examination) stepsForOthers(voters, silent []joiner.Member, isAlone bool) (steps []advice.Advice) {
	isRunning := e.Seen.Disk.Running
	staysShort := 2*len(silent) >= len(voters)
	if staysShort || isRunning {
		steps = append(steps, e.lookAt(silent))
	}

	if staysShort && isRunning {
		steps = append(steps, advice.Of("if etcd runs there too, open TCP port %s between the hosts, "+
			"in each host's firewall and in the network.", joiner.Cluster{Members: voters}.PeerPorts()))
	}

	switch {
	case !staysShort && isRunning:
		steps = append(steps, advice.Of("enough members answer this host, "+
			"so check the network and the firewall between their peer ports."))
	case !staysShort:
		steps = append(steps, checkAgain)
	case isAlone:
		steps = append(steps, advice.Of("only if %s, continue from this host's data: "+
			"`elastic-etcd recover --lost=%s`", lostCondition(silent), lostList(silent)).If(advice.HostsLost))
	default:
		steps = append(steps, advice.Of("only if they are lost for good, or have lost their data, "+
			"see how to recover from several survivors: `elastic-etcd recover --help`").If(advice.HostsLost))
	}
	return steps
}

// tooManyRefuse reports whether so many voters refuse connections that no certificate can explain the lack of a quorum.
func (e examination) tooManyRefuse() bool {
	voters := filter.Drop(e.members(), func(m joiner.Member) bool { return m.Learner })
	refusing := filter.Keep(voters, func(m joiner.Member) bool { return m.Health.Refused })
	return len(refusing) > 0 && 2*len(refusing) >= len(voters)
}

func (e examination) knowsNoOtherMember() bool {
	return len(e.listed) < 2 && len(e.members()) < 2 && e.Options.Sources.Endpoints == ""
}

var nameOtherMember = advice.Of("if the cluster has other members, which etcd's settings do not name, " +
	"run this command again with --endpoints and the client URL of one of them.")

func lostCondition(lost []joiner.Member) string {
	if len(lost) == 1 {
		return "it is lost for good, has no data, or was added by mistake"
	}
	return "they are lost for good, or have lost their data"
}

func lostList(lost []joiner.Member) string {
	return format.Join(lost, ",", func(m joiner.Member) string {
		isPlainName := m.Name != "" && format.ShellWord(m.Name) == m.Name && !strings.Contains(m.Name, ",")
		if isPlainName {
			return m.Name
		}
		return m.ID.String()
	})
}

func (e examination) noQuorumAndNoData() *advice.Form {
	disk := e.Seen.Disk
	form := &advice.Form{Verdict: "This host's etcd has no data, and no quorum answers"}
	var turnOff advice.Advice
	switch {
	case disk.Unmounted != nil:
		return &advice.Form{
			Verdict: "The disk with this host's data is not mounted, and no quorum answers",
			Steps:   []advice.Advice{advice.Of("%s.", disk.Unmounted.Advice()), checkAgain},
		}
	case disk.Removed:
		form.Verdict = "This host's member has been removed, and no quorum answers"
	case disk.State == joiner.DiskDamaged:
		form.Verdict = "The data of this host's etcd is damaged, and no quorum answers"
		form.Cause = format.Capitalize(disk.Detail) + "."
	default:
		form.Effect = "Do not start etcd here yet: it could bootstrap a second, empty cluster."
		// A member that still runs keeps this etcd from bootstrapping, but only until recover stops that member.
		if !e.isBlocked || e.isUp {
			turnOff = advice.Of("keep systemd from starting it: `%s`", startblock.TurnOff(e.Unit))
		}
	}

	elsewhere := advice.Of("copy %s to the other hosts, and follow its steps on one that has its data: "+
		"`elastic-etcd doctor`", e.Invocation.Files()).On(advice.OtherHosts)
	if e.knowsNoOtherMember() {
		elsewhere = nameOtherMember
	}

	form.Steps = []advice.Advice{
		turnOff,
		elsewhere,
		advice.Of("once the others have a quorum, see how this host joins them: `elastic-etcd doctor`"),
		advice.Of("only if no host has intact data, see how to restore a snapshot: `elastic-etcd restore --help`").
			If(advice.DataLost),
	}
	return form
}
