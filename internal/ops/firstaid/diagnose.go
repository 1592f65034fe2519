package firstaid

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Facts are what a command has observed.
type Facts struct {
	Policy       joiner.Policy
	Status       joiner.Status
	Seen         joiner.Observation
	Certificates []host.Certificate
	Now          time.Time
}

// Diagnosis says what is wrong with an unadopted host or its cluster, and what to do. It has no verdict if the usual
// advice is right. Its steps are then only the offer to adopt.
type Diagnosis struct{ advice.Form }

// HasTrouble reports whether there is a verdict.
func (d Diagnosis) HasTrouble() bool { return d.Verdict != "" }

// Text returns the verdict, the effect and the cause as one text, without a final period.
func (d Diagnosis) Text() string {
	parts := filter.Drop([]string{d.Verdict + ".", d.Effect, d.Cause}, func(part string) bool { return part == "" })
	return strings.TrimSuffix(strings.Join(parts, " "), ".")
}

// Hint returns the steps as one text.
func (d Diagnosis) Hint() advice.Advice {
	var parts []advice.Advice
	for i, step := range d.Steps {
		parts = append(parts, advice.Of("(%d) %s", i+1, step))
	}
	if len(d.Steps) == 1 {
		return d.Steps[0]
	}
	return advice.Join("; ", parts...)
}

// Explain gives the error of a command the steps of the diagnosis in place of its own. It keeps the exit status.
func (d Diagnosis) Explain(err error) error {
	failed, isClassified := errors.AsType[*exit.Error](err)
	if !d.HasTrouble() || !isClassified || failed.Err == nil {
		return err
	}
	explained := exit.With(failed.Code, failed.Err).WithHint(d.Hint()).WithForm(d.Form)
	explained.Details = []string{d.Text() + "."}
	return explained
}

// Diagnose is a pure function. Its commands are complete.
func (h *Host) Diagnose(f Facts) Diagnosis {
	e := examination{h, f}
	form := advice.Form{}
	// The order matters. Without a login or with an expired certificate, members look down that are not. And data of
	// another cluster looks healthy from inside.
	for _, check := range []func() *advice.Form{
		e.needsRoot, e.expired, e.needsLogin, e.otherCluster, e.noQuorum, e.ownMember, e.noSpace, e.otherMembers,
	} {
		if found := check(); found != nil {
			form = *found
			break
		}
	}

	switch {
	case form.Verdict != "":
		form.Steps = append(form.Steps, OfferAfterwards)
	case f.Status.Quorum:
		form.Steps = []advice.Advice{offer}
	}

	form.Steps = filter.Drop(append([]advice.Advice{h.install}, form.Steps...), func(s advice.Advice) bool { return s == nil })
	form.Notes = []string{"This is about " + h.Unit + ", which elastic-etcd has not adopted."}
	if h.outside != "" {
		form.Notes = append(form.Notes, "Another etcd runs on this host, as "+h.outside+". To check that one, omit --unit.")
	}
	return Diagnosis{h.Invocation.CompleteForm(form)}
}

var offer = advice.Of("to have lost members replaced and backups taken, adopt each host, " +
	"which restarts nothing: `elastic-etcd adopt`")

// OfferAfterwards is the last step of first aid.
var OfferAfterwards = advice.Of("once all is well, see how to adopt the cluster, for backups and safe starts: " +
	"`elastic-etcd adopt`")

// examination has one method for each kind of trouble, which returns nil if that is not the case.
type examination struct {
	*Host
	Facts
}

func (e examination) needsRoot() *advice.Form {
	isHealthy := e.Status.Quorum && e.Status.Healthy == e.Status.Voters
	if e.Seen.Disk.Unread == "" || isHealthy {
		return nil
	}
	return &advice.Form{
		Verdict: "Not all members answer, and this host's data cannot be read",
		Cause:   format.Capitalize(e.Seen.Disk.Unread) + ".",
		Steps:   []advice.Advice{advice.Of("run this as root: `elastic-etcd doctor`")},
	}
}

func (e examination) expired() *advice.Form {
	var files []string
	var last time.Time
	isCA := false
	for _, c := range e.Certificates {
		if c.Use != host.UsedByPatroni && c.Expires.Before(e.Now) && !slices.Contains(files, c.File) {
			files, last, isCA = append(files, c.File), c.Expires, isCA || c.IsCA
		}
	}

	form := &advice.Form{Effect: "Connections that are open keep working, and new ones fail."}
	renew := "renew %s with your CA, on each host where it has expired. etcd loads the new files without a restart."
	if isCA {
		renew = "renew %s, on each host. etcd loads a CA only at its start, so then restart one member at a time."
	}

	switch dated := e.names(e.membersWithDatedCertificate()); {
	case len(files) > 0:
		form.Verdict = "A certificate of this host's etcd has expired"
		form.Cause = "It was valid until " + last.In(e.Now.Location()).Format(format.ZonedTime) + "."
		form.Steps = []advice.Advice{advice.Of(renew, format.List(files))}
	case dated != "":
		form.Verdict = "The certificate of " + dated + " has expired, or is not valid yet"
		form.Steps = []advice.Advice{advice.Of("compare the clocks, and renew the certificate on %s with your CA.", dated)}
	default:
		return nil
	}

	form.Steps = append(form.Steps, checkAgain)
	return form
}

var checkAgain = advice.Of("check again: `elastic-etcd doctor`")

func (e examination) membersWithDatedCertificate() []joiner.Member {
	return filter.Keep(e.members(), func(m joiner.Member) bool {
		return slices.ContainsFunc(e.Seen.Failures, func(f joiner.Failure) bool {
			return (f.Dated || f.Request.Dated) && slices.Contains(slices.Concat(m.PeerURLs, m.ClientURLs), f.URL)
		})
	})
}

// passwordFile is outside of etcd's directories, whose owner could replace it.
const passwordFile = "/etc/etcd.password"

func (e examination) needsLogin() *advice.Form {
	denial, isDenied := joiner.NotRoot(e.Policy, e.Seen, "check its members")
	isRejected := isDenied && denial.Reason == joiner.AuthFailed
	isRequired := (isDenied && denial.Reason == joiner.AuthRequired) || (e.lacksLogin && !e.Status.Quorum)
	if !isRejected && !isRequired {
		return nil
	}

	form := &advice.Form{
		Verdict: "etcd has auth enabled, so this check needs a login",
		Steps: []advice.Advice{advice.Of("put the password of etcd's user root into %[1]s, which only root may read. "+
			"Then run: `elastic-etcd doctor --user=root --password-file=%[1]s`", passwordFile)},
	}
	if isRejected {
		form.Verdict = "etcd does not accept this login"
	}
	if e.Status.Voters > 0 && !e.Status.Quorum && !isDenied {
		form.Verdict = "No quorum: the cluster accepts no writes"
		form.Cause = "It has auth enabled, so the steps that bring it back need a login."
	}
	return form
}

// otherCluster finds a cluster that has a quorum, and in which this host should be although its data says otherwise.
// An address in an old initial-cluster may lead to an unrelated cluster by now, so that alone is no evidence.
func (e examination) otherCluster() *advice.Form {
	disk := e.Seen.Disk
	hasOwnQuorum := e.Status.Quorum && e.Status.Cluster.ID == disk.ClusterID
	expectsThisHost := func(c joiner.Cluster) bool {
		hasFormerPeer := slices.ContainsFunc(disk.Members, func(m joiner.Member) bool { return hasURL(c.Members, m.PeerURLs) })
		return c.ID != disk.ClusterID && (hasURL(c.Members, e.ownURLs) || (hasFormerPeer && !hasOwnQuorum))
	}

	i := slices.IndexFunc(e.Seen.Clusters, expectsThisHost)
	if disk.ClusterID == 0 || i < 0 {
		return nil
	}

	other := e.Seen.Clusters[i]
	peers := filter.Keep(other.Members, func(m joiner.Member) bool { return m.Health.Reached != "" })
	form := &advice.Form{
		Verdict: "This host has the data of another cluster than " + e.names(peers),
		Effect:  "The two have different keys, and etcd logs \"cluster ID mismatch\".",
		Cause:   fmt.Sprintf("They are cluster %s, which has a quorum. This host is in %s.", other.ID, disk.ClusterID),
	}

	aside := e.Policy.MoveAway("cluster-" + disk.ClusterID.String())
	form.Steps = []advice.Advice{e.keepOwnKeys(), e.rejoin("move this host's data aside, and join the others", aside+" && ")}
	return form
}

// keepOwnKeys comes before a host gives up its data, because the others may have lost theirs, and may have bootstrapped
// an empty cluster. They must not run again beside this host's etcd, because a quorum of them could overwrite its data.
func (e examination) keepOwnKeys() advice.Advice {
	disk := e.Seen.Disk
	others := filter.Drop(disk.Members, func(m joiner.Member) bool { return m.ID == disk.MemberID })
	step := advice.Of("if only this host has the keys that your clients need, skip the next step. "+
		"Instead, turn etcd off on the other hosts: `systemctl disable --now %s`", e.Unit).On(advice.OtherHosts)
	if len(others) > 0 {
		step = advice.Of("%s; and then run here: `elastic-etcd recover --lost=%s`", step, lostList(rollout.ByName(others)))
	}
	return step.If(advice.AsStated)
}

func hasURL(members []joiner.Member, peerURLs []string) bool {
	isGiven := func(url string) bool { return slices.Contains(peerURLs, url) && !joiner.Loopback(url) }
	return slices.ContainsFunc(members, func(m joiner.Member) bool { return slices.ContainsFunc(m.PeerURLs, isGiven) })
}

// rejoin stops the unit even if etcd is down, because systemd may be about to start it again.
func (e examination) rejoin(text, beforeRepair string) advice.Advice {
	return advice.Of("%s. That deletes nothing, and takes about a minute: "+
		"`systemctl stop %s && %selastic-etcd repair --yes && %s`", text, e.Unit, advice.Shell(beforeRepair), e.start())
}

func (e examination) start(options ...string) advice.Shell {
	verb := []string{"systemctl", "start"}
	if e.isDisabled {
		verb = []string{"systemctl", "enable", "--now"}
	}
	return advice.Args(slices.Concat(verb, options, []string{e.Unit})...)
}

// ownMember is for a cluster that has a quorum without this host.
func (e examination) ownMember() *advice.Form {
	s, disk := e.Status, e.Seen.Disk
	isOut := s.Data == joiner.OwnRemoved || !disk.Running
	if !s.Quorum || !isOut || disk.Unread != "" || s.Takes(s.Own()) {
		return nil
	}

	form := &advice.Form{Effect: "The other members still accept reads and writes.", Cause: e.lastErrorText()}
	rejoin := e.rejoin("let this host join as a new member, which gets the data from the others", "")
	switch {
	case disk.Unmounted != nil:
		form.Verdict = "The disk with this host's data is not mounted"
		form.Steps = []advice.Advice{advice.Of("%s.", disk.Unmounted.Advice()), checkAgain}
	case disk.State == joiner.DiskFresh:
		form.Verdict = "This host's etcd has no data"
		if s.Own().Started() {
			form.Verdict = "This host's etcd has lost its data"
		}
		form.Cause = fmt.Sprintf("%s is empty, and a plain start of etcd cannot get the data back.", e.Policy.DataDir)
		form.Steps = []advice.Advice{rejoin}
	case disk.State == joiner.DiskDamaged:
		form.Verdict = "The data of this host's etcd is damaged"
		form.Cause = format.Capitalize(disk.Detail) + "."
		form.Steps = []advice.Advice{rejoin}
	case s.Data == joiner.OwnRemoved:
		form.Verdict = "This host's member has been removed from the cluster"
		form.Steps = []advice.Advice{rejoin}
	case s.Data != joiner.OwnMember: // a copy, or unrelated data, for which the usual advice is right
		return nil
	case joiner.DisownedData(e.Policy, e.Seen) != nil:
		// Hosts without data have bootstrapped again from the same list, so their cluster even has the same IDs.
		form.Verdict, form.Effect = "This host's data is not from the cluster that the others run now", ""
		form.Cause = "Do not start etcd here: one of the two would overwrite the keys of the other."
		form.Steps = []advice.Advice{e.keepOwnKeys(), e.rejoin("move this host's data aside, and join the others", "")}
	case e.lastError != "":
		form.Verdict = "This host's etcd has failed"
		form.Steps = []advice.Advice{
			advice.Of("remove that cause, and start etcd: `%s`", e.start()),
			e.rejoin("only if etcd keeps failing on its data, join as a new member", ""),
		}
	default:
		form.Verdict = "This host's etcd is stopped"
		form.Steps = []advice.Advice{
			advice.Of("start it, on the data that it has: `%s`", e.start()),
			advice.Of("if it does not start, see why: `elastic-etcd doctor`"),
		}
	}
	return form
}

func (e examination) lastErrorText() string {
	if e.lastError == "" {
		return ""
	}
	return "Its journal ends with: " + e.lastError
}

func (e examination) noSpace() *advice.Form {
	if !e.Status.Quorum || !slices.Contains(e.Status.Alarms(), joiner.AlarmNoSpace) {
		return nil
	}

	// maintain leaves such a member to its own host, which alone can see whether the disk has room.
	var elsewhere advice.Advice
	isFragile := func(m joiner.Member) bool {
		return m.ID != e.Status.Self && !m.Learner && m.Health.Reached != "" && !m.SurvivesFailedDefrag()
	}
	if fragile := filter.Keep(e.members(), isFragile); len(fragile) > 0 {
		elsewhere = advice.Of("with this version of etcd, each host has to free its own space. Copy %s to %s, and run "+
			"there, on one after the other: `elastic-etcd maintain --nospace`", e.Invocation.Files(), e.names(fragile)).
			OnHosts(memberNames(fragile)...)
	}

	return &advice.Form{
		Verdict: "The database is full: the cluster accepts only reads and deletions",
		Cause:   "It has reached its quota, so etcd has raised the alarm NOSPACE.",
		Steps: []advice.Advice{
			advice.Of("discard old revisions, which keeps all current keys: `elastic-etcd maintain --nospace`"),
			elsewhere,
			advice.Of("if that frees too little, delete keys, or raise quota-backend-bytes in etcd's settings and " +
				"restart one member at a time. Then repeat the step before."),
		},
	}
}

// otherMembers is for a cluster that has a quorum, and whose member on this host is well.
func (e examination) otherMembers() *advice.Form {
	s := e.Status
	missing := filter.Keep(e.members(), func(m joiner.Member) bool { return !m.Learner && !s.Takes(m) })
	if !s.Quorum || len(missing) == 0 || s.Data != joiner.OwnMember {
		return nil
	}

	form := &advice.Form{
		Verdict: fmt.Sprintf("%d of %d voters healthy", s.Healthy, s.Voters),
		Effect:  "The cluster still accepts reads and writes.",
	}
	if s.Tolerance < 1 {
		form.Verdict += ": if another one fails, the quorum is lost"
	}

	var causes []string
	var down, neverStarted []joiner.Member
	for _, m := range missing {
		name := e.names([]joiner.Member{m})
		switch {
		case m.Health.IsDisplaced():
			causes, down = append(causes, "The etcd at the address of "+name+" belongs to another cluster."), append(down, m)
		case m.Health.Reached != "":
			causes = append(causes, "etcd runs on "+name+", but does not keep up with the leader.")
			form.Steps = append(form.Steps, advice.Of("check the network and the firewall at %s.", strings.Join(m.PeerURLs, ", ")))
		case !m.Started() && m.Name != "": // an initial member, whose host may have the data of an earlier bootstrap
			causes, down = append(causes, name+" has never started in this cluster."), append(down, m)
		case !m.Started():
			causes, neverStarted = append(causes, name+" was added as a voter, and has never started."), append(neverStarted, m)
		default:
			causes, down = append(causes, name+" is down."), append(down, m)
		}
	}

	form.Cause = strings.Join(causes, " ")
	form.Steps = append(form.Steps, e.lookAt(down))
	for _, m := range neverStarted {
		form.Steps = append(form.Steps,
			advice.Of("remove it, which takes about a minute: `elastic-etcd evict %s`", m.ID),
			advice.Of("if it should be a member, %s", e.lookAt([]joiner.Member{m})))
	}
	if len(down) > 0 {
		form.Steps = append(form.Steps, ReplaceHost)
	}
	return form
}

// ReplaceHost is the step for a host that is lost.
var ReplaceHost = advice.Of("if a host is lost for good, give a new one the same settings for etcd, with its own name " +
	"and address. Do not start etcd there, but run doctor.")

// lookAt sends the operator to other hosts. It must not advise to start etcd there: a host that has lost its data would
// bootstrap a new cluster with another such host, or vote with an empty log.
func (e examination) lookAt(members []joiner.Member) advice.Advice {
	if len(members) == 0 {
		return nil
	}

	// A host that has bootstrapped a cluster of its own may not know the others.
	var endpoints advice.Shell
	isStray := func(m joiner.Member) bool { return m.Health.IsDisplaced() || !m.Started() }
	if own := EndpointOf(e.Status.Own()); own != "" && !joiner.Loopback(own) && slices.ContainsFunc(members, isStray) {
		endpoints = " " + advice.Args("--endpoints="+own)
	}

	return advice.Of("copy %s to %s, and run there: `elastic-etcd doctor%s`",
		e.Invocation.Files(), e.names(members), endpoints).OnHosts(memberNames(members)...)
}

func memberNames(members []joiner.Member) (names []string) {
	for _, m := range members {
		names = append(names, m.Name)
	}
	return names
}

func (e examination) noQuorum() *advice.Form {
	s, disk := e.Status, e.Seen.Disk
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
		form.Cause = strings.TrimSpace("This host's etcd is stopped, and has its data. " + form.Cause)
		form.Effect, form.Cause = form.Cause, e.lastErrorText()
		form.Steps = []advice.Advice{advice.Of("start etcd on this host: `%s`", e.start("--no-block"))}
	}

	if !disk.Running && e.lastError != "" {
		form.Steps = []advice.Advice{advice.Of("remove that cause, and start etcd: `%s`", e.start("--no-block"))}
		// The first member of a grown cluster bootstraps alone after it has lost its data, and the others then crash it.
		if e.knowsNoOtherMember() {
			form.Verdict = "This host's etcd has failed, and knows of no other member"
			form.Steps = []advice.Advice{nameOtherMember, form.Steps[0]}
		}
	}

	staysShort := 2*len(silent) >= len(voters)
	if staysShort || disk.Running {
		form.Steps = append(form.Steps, e.lookAt(silent))
	}

	switch {
	case !staysShort && disk.Running:
		form.Steps = append(form.Steps, advice.Of("enough members answer this host, so check the network and the firewall "+
			"between their peer ports."))
	case !staysShort:
		form.Steps = append(form.Steps, checkAgain)
	case len(silent) == len(others):
		form.Steps = append(form.Steps, advice.Of("only if %s, continue from this host's data: `elastic-etcd recover --lost=%s`",
			lostCondition(silent), lostList(silent)).If(advice.HostsLost))
	default:
		form.Steps = append(form.Steps, advice.Of("only if they are lost for good, or have lost their data, "+
			"see how to recover from several survivors: `elastic-etcd recover --help`").If(advice.HostsLost))
	}
	return form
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
		isPlainName := m.Name != "" && !strings.ContainsAny(m.Name, ", ")
		if isPlainName {
			return m.Name
		}
		return m.ID.String()
	})
}

func (e examination) noQuorumAndNoData() *advice.Form {
	disk := e.Seen.Disk
	form := &advice.Form{Verdict: "This host's etcd has no data, and no quorum answers"}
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
	}

	elsewhere := advice.Of("copy %s to the other hosts, and follow its steps on one that has its data: "+
		"`elastic-etcd doctor`", e.Invocation.Files()).On(advice.OtherHosts)
	if e.knowsNoOtherMember() {
		elsewhere = nameOtherMember
	}

	form.Steps = []advice.Advice{
		elsewhere,
		advice.Of("once the others have a quorum, see how this host joins them: `elastic-etcd doctor`"),
		advice.Of("only if no host has intact data, see how to restore a snapshot: `elastic-etcd restore --help`").
			If(advice.DataLost),
	}
	return form
}

// members returns those that the cluster lists, or else those in this host's data.
func (e examination) members() []joiner.Member {
	if members := e.Status.Cluster.Members; len(members) > 0 {
		return rollout.ByName(members)
	}
	return rollout.ByName(e.Seen.Disk.Members)
}

// names calls a member without a name by its address.
func (e examination) names(members []joiner.Member) string {
	var names []string
	for _, m := range members {
		names = append(names, format.Printable(cmp.Or(m.Name, hostOf(m))))
	}
	return format.List(names)
}
