package risk

import (
	"cmp"
	"errors"
	"slices"

	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func cannotStart(f Facts) []Risk {
	return f.predicted(CannotStart, Now, "this host's etcd would not start again", f.Outlook.Start)
}

func cannotRejoin(f Facts) []Risk {
	return f.predicted(CannotRejoin, Soon, "this host could not rejoin after the loss of its disk", f.Outlook.Rejoin)
}

func cannotJoin(f Facts) []Risk {
	return f.predictedOfAddress(CannotJoin, "a new host could not join", f.Outlook.NewHost)
}

func cannotRestore(f Facts) []Risk {
	const what = "this host could not restore a snapshot"
	refusal, isRefused := errors.AsType[*exit.Error](f.Outlook.Restore)
	if isRefused && slices.Contains(refusal.Hint.Flags(), "initial-advertise-peer-urls") {
		return f.predictedOfAddress(CannotRestore, what, f.Outlook.Restore)
	}
	return f.predicted(CannotRestore, Soon, what, f.Outlook.Restore)
}

// predictedOfAddress is for an operation that needs an address for other hosts. A cluster on a loopback address has none on
// purpose, unless it is meant to grow.
func (f Facts) predictedOfAddress(code Code, what string, err error) []Risk {
	c := f.Status.Cluster
	urgency := Soon
	isMeantToGrow := cmp.Or(c.Size, f.Size) > len(c.Members)
	if slices.ContainsFunc(f.Status.Own().PeerURLs, joiner.Loopback) && !isMeantToGrow {
		urgency = Advice
	}

	found := f.predicted(code, urgency, what, err)
	wasAdoptedAtLocalhost := c.IsAloneAtLocalhost() && !f.HasSecret
	if len(found) > 0 && wasAdoptedAtLocalhost {
		found[0].Remedy = render.LeaveLocalhost()
	}

	return found
}

// predicted returns a risk with the message and the hint that an operation would print, or nil without an error.
func (f Facts) predicted(code Code, urgency Urgency, what string, err error) []Risk {
	if err == nil || f.Status.Data != joiner.OwnMember {
		return nil
	}

	why := err.Error()
	remedy := advice.Of("Correct that, and then run: `elastic-etcd check-config`")
	if e, ok := errors.AsType[*exit.Error](err); ok && e.Hint != nil {
		why = e.Message()
		remedy = environ.InFile(e.Hint.Capitalized())
	}
	return []Risk{aboutMember(f.Status.Own(), code, urgency, what+": "+why, remedy)}
}
