package joiner

import (
	"fmt"
	"net/url"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Form returns what a terminal shows in place of Text and Hint, or nil if the rule has no such wording.
func (p Plan) Form() *advice.Form { return p.form }

func (p *Plan) withForm(f *advice.Form) *Plan {
	p.form = f
	return p
}

// outage sorts the voters of a cluster without a quorum by what this host sees of them.
type outage struct {
	searching
	self   ID
	voters []Member

	answering     []Member
	refusing      []Member // their hosts are up
	silent        []Member
	outvoted      []Member // they are down, and their hosts keep them so
	isStoppedHere bool     // this host's member is then in none of the lists
}

// outageForm describes a cluster that has lost its quorum. It returns nil if the members are unknown, or if something
// else is wrong too, because only the plan's text explains that.
func (s searching) outageForm(status Status) *advice.Form {
	members := status.Cluster.Members
	if len(members) == 0 && s.o.Disk.State == DiskData {
		members = s.o.Disk.Members
	}

	hasOrdinaryData := slices.Contains([]OwnData{"", OwnNone, OwnMember, OwnUnread}, status.Data) && !s.o.Disk.Removed
	if !hasOrdinaryData || len(s.o.Clusters) > 0 || !slices.ContainsFunc(members, Member.Started) {
		return nil
	}

	out := s.sortVoters(members, status)
	form := out.describe()
	form.Steps = out.steps(status)
	return &form
}

func (s searching) sortVoters(members []Member, status Status) outage {
	d := s.o.Disk
	voters := filter.Drop(members, func(m Member) bool { return m.Learner })
	out := outage{searching: s, self: status.Self, voters: voters}
	if d.State == DiskData {
		out.self = d.MemberID
	}

	for _, m := range out.voters {
		switch {
		case m.Health.Reached != "":
			out.answering = append(out.answering, m)
		case m.ID == out.self && d.State == DiskData && !d.Running:
			out.isStoppedHere = true
		case s.o.Divergence.Outvotes(m.ID):
			out.outvoted = append(out.outvoted, m)
		case m.Health.Refused || s.o.refusesAtPeerPort(m):
			out.refusing = append(out.refusing, m)
		default:
			out.silent = append(out.silent, m)
		}
	}
	return out
}

// refusesAtPeerPort serves the members that only the data lists, which have no Health.
func (o Observation) refusesAtPeerPort(m Member) bool {
	return slices.ContainsFunc(o.Failures, func(f Failure) bool {
		return f.Request.Refused && slices.Contains(m.PeerURLs, f.URL)
	})
}

// isPartitioned reports whether enough members run, so that they must be unable to reach each other.
func (out outage) isPartitioned() bool { return len(out.answering) >= quorum(len(out.voters)) }

func (out outage) describe() advice.Form {
	form := advice.Form{
		Verdict: "No quorum: the cluster accepts no writes",
		Effect:  "A primary of Patroni turns read-only, unless failsafe_mode is on.",
	}

	needed := fmt.Sprintf("%d of the %d members must be up.", quorum(len(out.voters)), len(out.voters))
	if len(out.voters) == 1 {
		needed = "The cluster has only one member."
	}

	switch n := len(out.answering); {
	case out.isPartitioned():
		form.Cause = "Enough members answer this host, but they have not elected a leader."
	case out.isStoppedHere && len(out.voters) == 1:
		form.Verdict = "etcd is down: the cluster serves no clients"
		form.Cause = needed
	case n == 0:
		form.Verdict = "No member answers" // the others may have a quorum behind a firewall
		form.Effect = "Unless only this host is cut off, the cluster accepts no writes."
		form.Cause = needed
	default:
		form.Cause = fmt.Sprintf("Only %s %s. %s", out.names(out.answering), byNumber(n, "answers", "answer"), needed)
	}

	if out.isStoppedHere {
		form.Cause = "This host's etcd is stopped. " + form.Cause
	}
	if len(out.outvoted) > 0 {
		form.Cause += fmt.Sprintf(" The data of %s differs from that of the others, so it counts as lost.", out.names(out.outvoted))
	}
	return form
}

func (out outage) steps(status Status) (steps []advice.Advice) {
	if out.isStoppedHere {
		steps = append(steps, out.startEtcdOn("this host"))
	}

	if obstacle, found := out.likeliestObstacle(status); found && !obstacle.suggestsOutage() {
		return append(steps, obstacle.Advice())
	}

	if out.isPartitioned() {
		return append(steps, advice.Of("check that the members reach each other at %s. "+
			"To see what else is wrong, run: `elastic-etcd doctor`", portsText(peerURLsOf(out.voters))))
	}

	steps = append(steps, out.startOthers(" The cluster then comes back, and loses nothing.")...)
	return append(steps, out.lastResort(status))
}

// startOthers returns the steps for the other members that are down. outcome follows the step for silent hosts.
func (out outage) startOthers(outcome string) (steps []advice.Advice) {
	if len(out.refusing) > 0 {
		steps = append(steps, out.startEtcdOn(out.names(out.refusing)).OnHosts(mapped(out.refusing, func(m Member) string { return m.Name })...))
	}

	if n := len(out.silent); n > 0 {
		steps = append(steps, advice.Of("start %s. If %s on, check etcd there, the network, and the firewall for %s.%s",
			out.names(out.silent), byNumber(n, "it is", "they are"), portsText(urlsOf(out.voters)), outcome))
	}
	return steps
}

// startEtcdOn does not let systemctl wait, because the start ends only once there is a quorum.
func (out outage) startEtcdOn(where string) advice.Advice {
	if out.p.Unit == "" {
		return advice.Of("start etcd on %s.", where)
	}
	return advice.Of("start etcd on %s: `systemctl start --no-block %s`", where, out.p.Unit)
}

// lastResort is nil if the members that are known to exist are enough for a quorum.
func (out outage) lastResort(status Status) advice.Advice {
	down := slices.Concat(out.refusing, out.silent, out.outvoted)
	if len(out.voters)-len(down) >= quorum(len(out.voters)) {
		return nil
	}

	if lost := lostIfSoleSurvivor(out.o.Disk, status); lost != "" {
		return out.o.LaterBackup.Or(advice.Of("only if all other members are lost for good, continue from this host's data: "+
			"`elastic-etcd recover --lost=%s`", lost).If(advice.HostsLost))
	}
	return advice.Of("only if most members are lost for good, recover the cluster on a host that has its data: " +
		"`elastic-etcd recover --help`").If(advice.HostsLost)
}

func (out outage) names(members []Member) string {
	return format.List(sorted(mapped(members, func(m Member) string {
		if m.ID == out.self {
			return m.hostName() + " (this host)"
		}
		return m.hostName()
	})))
}

// hostName returns the name by which an operator finds the host of a member.
func (m Member) hostName() string {
	isTelling := m.Name != "" && !format.IsMachineID(m.Name)
	if isTelling || len(m.PeerURLs) == 0 {
		return m.displayName()
	}
	return format.ShellWord(hostOf(m.PeerURLs[0]))
}

func byNumber(n int, singular, plural string) string {
	if n == 1 {
		return singular
	}
	return plural
}

func urlsOf(members []Member) (urls []string) {
	for _, m := range members {
		urls = slices.Concat(urls, m.ClientURLs, m.PeerURLs)
	}
	return urls
}

func portsText(urls []string) string {
	var ports []string
	for _, raw := range urls {
		if u, err := url.Parse(raw); err == nil && u.Port() != "" {
			ports = append(ports, u.Port())
		}
	}

	ports = slices.Compact(sorted(ports))
	if len(ports) == 0 {
		return "etcd's ports"
	}
	return byNumber(len(ports), "the port ", "the ports ") + format.List(ports)
}

// bareQuorumForm says why this host's member must not stop or leave while other members are down. It returns nil if
// the obstacle is another one.
func (s Status) bareQuorumForm(p Policy, verdict string) *advice.Form {
	own, n := s.Own(), s.Cluster.network()
	isNeeded := s.Quorum && s.IsHealthy(own) && s.Healthy == quorum(s.Voters)
	missing := filter.Drop(s.Cluster.onlyVoters(), s.IsHealthy)
	isDown := func(m Member) bool { return m.Started() && m.Health.Reached == "" && m.Health.Unclear == "" }
	areAllDown := len(missing) > 0 && len(filter.Keep(missing, isDown)) == len(missing)
	if !isNeeded || !areAllDown || n.hasClosedLeader() {
		return nil
	}

	out := outage{p: p, self: s.Self, voters: s.Cluster.onlyVoters()}
	refuses := func(m Member) bool { return m.Health.Refused }
	out.refusing, out.silent = filter.Keep(missing, refuses), filter.Drop(missing, refuses)

	return &advice.Form{
		Verdict: verdict,
		Effect:  "etcd keeps running here, and the cluster accepts writes.",
		Cause: fmt.Sprintf("%s %s down, and %d of the %d members must be up.",
			out.names(missing), byNumber(len(missing), "is", "are"), quorum(s.Voters), s.Voters),
		Steps: append(out.startOthers(""),
			advice.Of("if a host is lost for good, see how to replace it: `elastic-etcd status`").If(advice.HostsLost)),
	}
}

// otherSecretForm describes a server whose certificate comes from a secret that this host lacks, or is nil. Neither
// side can know which of the two secrets is the right one, so it names all servers that have the same as this one.
func (f Failure) otherSecretForm(all []Failure) *advice.Form {
	if f.Secret == "" {
		return nil
	}

	alike := filter.Keep(all, func(other Failure) bool { return other.Secret == f.Secret })
	hosts := mapped(append(alike, f), func(other Failure) string { return format.ShellWord(hostOf(other.URL)) })
	hosts = slices.Compact(sorted(hosts))
	return &advice.Form{
		Verdict: format.List(hosts) + byNumber(len(hosts), " has", " have") + " another secret than this host",
		Cause:   "Hosts with different secrets refuse each other's connections.",
		Steps: []advice.Advice{
			advice.Of("copy the cluster's secret to the host that has the wrong one, " +
				"and run setup there again with that file. A member keeps its copy in /etc/elastic-etcd/secret."),
			advice.Of("if that secret belongs to another cluster, correct the list of hosts."),
		},
	}
}

var notSetUpForm = &advice.Form{
	Verdict: "This host is not set up yet",
	Steps: []advice.Advice{
		advice.Of("to create a cluster or to join one, see: `elastic-etcd setup -h`"),
		advice.Of("if etcd already runs here, see: `elastic-etcd adopt -h`"),
		advice.Of("for a cluster of other hosts, pass --hosts=LIST and --secret-file=FILE, or --endpoints=URL."),
	},
}
