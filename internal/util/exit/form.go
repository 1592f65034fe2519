package exit

import (
	"cmp"
	"errors"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// ErrorLabel precedes a message that is its own verdict.
const ErrorLabel = "error: "

// maxVerdict is the length up to which a message is its own verdict.
const maxVerdict = 80

// openingWords may get a capital. Any other first word of a message may be the name of a host, a file or a program.
var openingWords = []string{"a", "all", "an", "another", "cannot", "no", "only", "the", "there", "this", "with"}

// Shown returns what a terminal shows for the error: its Form, or else one that is built from its other fields.
func (e *Error) Shown() advice.Form {
	return e.shown(ErrorLabel, cmp.Or(verdictsByCode[e.Code], "The command has failed"))
}

// ShownAsWait is like Shown, for a command that keeps trying.
func (e *Error) ShownAsWait() advice.Form { return e.shown("waiting: ", "Still waiting") }

// shown puts a label before a message that is its own verdict, and a general verdict above a longer one.
func (e *Error) shown(label, general string) advice.Form {
	if e.Form != nil {
		return *e.Form
	}

	hint, note := e.Hint.CutPreface()
	form := advice.Form{Message: e.plainMessage(), Steps: hint.AsSteps(), Notes: []string{format.Capitalize(note)}}
	if cause, isOfPlan := errors.AsType[*planError](e); isOfPlan && cause.plan.Reason != "" {
		form.Verdict = verdicts[cause.plan.Reason]
		form.Notes = append(form.Notes, "Reason code: "+string(cmp.Or(cause.plan.Detail, cause.plan.Reason)))
	}

	if errors.Is(e, syscall.ENOSPC) || errors.Is(e, syscall.EDQUOT) {
		form.Verdict = "A disk is full"
		form.Steps = append(stepsForFullDisk(e), form.Steps...)
	}

	text := label + form.Message.String()
	needsNoHeading := len(text) <= maxVerdict || e.Code == CodeUsage // a heading would not say what to correct
	if form.Verdict == "" && needsNoHeading && !form.Message.HasCommand() {
		form.Verdict, form.Message = text, nil
	}

	form.Verdict = cmp.Or(form.Verdict, general)
	if first, _, _ := strings.Cut(form.Message.String(), " "); slices.Contains(openingWords, first) {
		form.Message = form.Message.Capitalized()
	}
	return form
}

// plainMessage returns Summary with its commands, and without the operations that Go's library puts before its errors.
func (e *Error) plainMessage() advice.Advice {
	summary := strings.TrimSuffix(e.Summary(), "\n")
	if e.Err == nil {
		return advice.Text(summary)
	}

	message := advice.In(e.Err).For(summary)
	plain, whole := libraryError(e)
	if whole != nil {
		message = message.Reworded(whole.Error(), plain)
	}
	return message
}

// libraryError returns what an operator needs of the outermost error of a request or a file in err, and that error.
func libraryError(err error) (plain string, whole error) {
	if request, found := errors.AsType[*url.Error](err); found {
		if u, err := url.Parse(request.URL); err == nil && u.Host != "" {
			return u.Host + ": " + networkCause(request.Err), request
		}
	}
	if dial, found := errors.AsType[*net.OpError](err); found && dial.Addr != nil {
		return dial.Addr.String() + ": " + networkCause(dial), dial
	}
	if file, found := errors.AsType[*fs.PathError](err); found {
		return file.Path + ": " + file.Err.Error(), file
	}
	return "", nil
}

func networkCause(err error) string {
	if errno, found := errors.AsType[syscall.Errno](err); found {
		return errno.Error()
	}
	if lookup, found := errors.AsType[*net.DNSError](err); found {
		return "the name does not resolve (" + lookup.Err + ")"
	}
	if os.IsTimeout(err) {
		return "no answer in time"
	}
	return err.Error()
}

func stepsForFullDisk(err error) []advice.Advice {
	var dirs []string
	file, found := errors.AsType[*fs.PathError](err)
	if found && filepath.IsAbs(file.Path) && file.Path != os.Stdout.Name() { // that name hides where the output goes
		dirs = []string{filepath.Dir(file.Path)} // the file itself may be gone
	}
	return []advice.Advice{advice.FreeDiskSpace(dirs...)}
}

// verdictsByCode serves the messages that are too long for a verdict.
var verdictsByCode = map[int]string{
	CodeUsage:                "The command line or the configuration is wrong",
	CodeFragile:              "The cluster needs attention",
	CodeFindings:             "The cluster needs attention",
	joiner.ExitNotConfigured: "This host is not set up for that",
	joiner.ExitNotNow:        "That is not possible at the moment",
	joiner.ExitNeedsHuman:    "The command cannot continue",
}

// VerdictOf returns the verdict of a failure that has no better one.
func VerdictOf(code int) string { return verdictsByCode[code] }

// verdicts has the first line for the plans without a form. Several commands share a reason, so it names only the cause.
var verdicts = map[joiner.Reason]string{
	joiner.DataDamaged:            "The data of this host's etcd is damaged",
	joiner.DiskNotMounted:         "The disk with etcd's data is not mounted",
	joiner.DataReadOnly:           "The disk for etcd's data is read-only",
	joiner.DataNoSpace:            "There is not enough space for etcd's data",
	joiner.DataForeign:            "This host's data is not that of the cluster",
	joiner.AdvertiseLoopback:      "Other hosts cannot reach this host's address",
	joiner.AdvertiseUnresolved:    "This host's name does not resolve",
	joiner.NameInUse:              "Another host has this host's name",
	joiner.URLsInUse:              "A running member has this host's address",
	joiner.OwnURLsInUse:           "A running member has this host's address",
	joiner.MemberUndialable:       "This host cannot reach the members' peer port",
	joiner.AuthRequired:           "The cluster requires a login",
	joiner.AuthFailed:             "The cluster does not accept this host's login",
	joiner.TLSFailed:              "This host cannot connect to a member over TLS",
	joiner.ClusterNoQuorum:        "This host finds no quorum",
	joiner.ClusterUnreachable:     "This host cannot reach its cluster",
	joiner.ClustersAmbiguous:      "More than one cluster answers",
	joiner.InitialMembersMissing:  "Not all initial members are known yet",
	joiner.InitialMembersDiffer:   "The initial members have different lists of hosts",
	joiner.InitialMemberNotListed: "This host is not among the initial members",
	joiner.InitialMemberLostDisk:  "This host has no data, and its cluster may have run before",
	joiner.ClusterFull:            "The cluster has no room for another member",
	joiner.JoinInFlight:           "Another host is changing the cluster",
	joiner.QuorumAtRisk:           "That would put the quorum at risk",
	joiner.AlarmCorrupt:           "The members hold different data",
	joiner.VersionSkew:            "This host's version of etcd does not fit the cluster",
	joiner.DiscoveryDown:          "This host cannot read the list of members",
	joiner.RecoveredWithoutUs:     "The cluster was recovered without this host",
	joiner.LeaveLast:              "The cluster would have no member left",
}
