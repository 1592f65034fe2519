package joiner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// damageForm describes data on which etcd cannot start. Repair refuses without a quorum, so it is safe to advise first.
func (d Disk) damageForm(p Policy) *advice.Form {
	form := advice.Form{
		Verdict: "The data of this host's etcd is damaged",
		Effect:  "This member cannot start. The others serve clients if they have a quorum.",
		Cause:   fmt.Sprintf("In %s: %s.", format.ShellWord(p.DataDir), d.Detail),
		Steps: append(d.StepsBeforeJoin(),
			advice.Of("archive the data, and join as a new member. Nothing is deleted: %s", p.RepairLine(d.MemberID))),
	}

	if p.Size == 1 { // repair would wait for other members. The size may be outdated, so status decides
		form.Effect = "This member cannot start."
		form.Steps = []advice.Advice{advice.Of("see how to get the data back: `elastic-etcd status`")}
	}

	if d.MemberID == 0 {
		form.Steps = slices.Insert(form.Steps, 0, advice.Of("if etcd uses --wal-dir, pass the same %s here.", flagWALDir))
	} else {
		form.Steps = append(form.Steps, advice.Of("only if you believe that the data is sound, "+
			"let etcd check it itself: set ELASTIC_ETCD_DATA_CHECK=warn, or pass %s=warn.", flagDataCheck))
	}

	if len(d.Archives) > 0 {
		form.Notes = []string{format.Capitalize(d.archivesText())}
	}
	return &form
}

// fullDiskForm describes a disk that has no room for a new member.
func (d Disk) fullDiskForm() *advice.Form {
	return &advice.Form{
		Verdict: "The disk for etcd's data is full",
		Cause:   fmt.Sprintf("etcd cannot run on this host: %s.", d.Short),
		Steps: []advice.Advice{
			advice.FreeDiskSpace(), // the data directory may not exist yet
			advice.Of("or enlarge the disk."),
		},
	}
}

// expiryForm describes a handshake that has failed because of the dates of a certificate.
func (f Failure) expiryForm(p Policy) *advice.Form {
	obstacle, found := f.Obstacle(p.HasSecret)
	if !found {
		return nil
	}

	return &advice.Form{
		Verdict: "A certificate has expired, or a clock is wrong",
		Cause:   fmt.Sprintf("This host cannot connect to %s over TLS.", format.ShellWord(hostOf(f.URL))),
		Steps:   obstacle.Advice().AsSteps(),
	}
}

// foreignCertificateForm describes a server whose certificate does not come from any secret, for a host that has one.
func (f Failure) foreignCertificateForm(p Policy) *advice.Form {
	if f.AutoTLS != "" || p.HasHook { // the form advises setup
		return nil
	}

	host := format.ShellWord(hostOf(f.URL))
	obstacle, _ := f.Obstacle(p.HasSecret)
	return &advice.Form{
		Verdict: "This host cannot connect to " + host + " over TLS",
		Cause:   "One of the two does not accept the other's certificate.",
		Steps: []advice.Advice{
			advice.Of("check that %s belongs to this cluster, and has the same secret.", host),
			advice.Of("if the cluster was adopted, and has certificates of its own, "+
				"run setup again with --signing-secret-file in place of %s.", flagSecretFile),
			obstacle.Advice(),
		},
	}
}

// describeOutage gives the form of status to a plan that advises starting the members.
func (s searching) describeOutage(plan *Plan) *Plan {
	if plan.hintToStart.start == nil {
		return plan
	}

	status, _ := StatusOf(s.p, s.o)
	if status.Quorum || status.Slow || status.Renumbered != nil {
		return plan
	}
	return plan.withForm(s.outageForm(status))
}

// shortenFailure keeps the error of Go's HTTP client out of the summary of a plan that quotes a failed request.
func (o Observation) shortenFailure(plan *Plan) *Plan {
	f := o.quotedFailure()
	if summary := f.Summary(); f.Error != "" && strings.Contains(plan.Text, f.Error) {
		plan.summary.failure = [2]string{f.URL + ": " + f.Error, f.URL + ": " + summary}
	}
	return plan
}

// Summary is Error for a terminal. It names the kind of a failed request in place of the error of Go's HTTP client.
func (f Failure) Summary() string {
	isAboutLogin := f.Denied == AuthRequired || f.Denied == AuthFailed // that text is our own
	switch obstacle, found := f.Obstacle(false); {
	case !found || isAboutLogin:
		return f.Error
	case f.Request.TLSReason != "":
		return "TLS fails: " + f.Request.TLSReason
	default:
		return obstacle.kind
	}
}
