package firstaid

// The troubles that keep this command from seeing the cluster as it is.

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// needsRoot finds that this command could not read the data directory. That does not matter while all voters are
// healthy.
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
		form.Steps = []advice.Advice{
			advice.Of("compare the clocks, and renew the certificate on %s with your CA.", dated),
		}
	default:
		return nil
	}

	form.Steps = append(form.Steps, checkAgain)
	return form
}

var checkAgain = advice.Of("check again: `elastic-etcd doctor`")

// membersWithDatedCertificate returns the members with which TLS has failed only because a certificate has expired or
// is not yet valid. Failure.Dated says that, but is not set for this host's own client port, whose address is only a
// guess. Failure.Request.Dated is set for that port too.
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
	// NotRoot is about etcd's role root, not the Unix user. It reports whether the cluster hides its members from this
	// command, rejects its password, or denies it a request that needs that role. Only the reason code is used here.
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
