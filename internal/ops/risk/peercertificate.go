package risk

import (
	"os"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// ReadPeerFaults returns why the other members would reject this host's own peer certificate, apart from its dates.
// Only root can read its key, and only before the sandbox.
func ReadPeerFaults(s settings.Settings) []joiner.Fault {
	if os.Geteuid() != 0 || s.IssuesCertificates() {
		return nil
	}
	faults, _ := s.Next.Certificate(s.OwnCerts, s.Policy.PeerURLs, joiner.Version{}, time.Now())
	return filter.Drop(faults, func(f joiner.Fault) bool { return f.Dated })
}

// wrongPeerCertificate is silent while the member is healthy: cannot-start and cannot-rejoin are about its future.
func wrongPeerCertificate(f Facts) []Risk {
	isWell := f.Status.Quorum && f.Status.IsHealthy(f.Status.Own())
	// Such an etcd never becomes ready, so systemd ends it after TimeoutStartSec=, and may start it again.
	unit := f.Units[f.Unit]
	triesToRun := f.Disk.Running || (f.Disk.State == joiner.DiskData && (unit.Active == "activating" || unit.Outcome.Result == "timeout"))
	if len(f.PeerFaults) == 0 || isWell || !triesToRun {
		return nil
	}

	restart := advice.Of("restart etcd here.")
	if f.Unit != "" {
		restart = advice.Of("restart etcd here: `systemctl restart --no-block %s`", f.Unit)
	}

	r := troubleOf(WrongCertificate, Now, advice.Form{
		Verdict: "The other members cannot accept this host's certificate",
		Cause:   format.Join(f.PeerFaults, "; ", func(f joiner.Fault) string { return f.What + " " + strings.ReplaceAll(f.Wrong, "x509: ", "") }) + ".",
		Steps: []advice.Advice{
			advice.Of("have the members' CA issue a certificate for %s, with the usages serverAuth and clientAuth, and install it.",
				format.List(f.Policy.PeerURLs)),
			restart,
		},
	})
	r.Hides = []Code{MemberDown, Unreachable, PeersUnreachable, NoAccess, CannotStart, CannotRejoin}
	r.Members = f.membersWhere(func(m joiner.Member) bool { return m.ID == f.Disk.MemberID })
	return []Risk{r}
}
