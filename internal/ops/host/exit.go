package host

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// StatusExit returns the error, including the exit code, that a command should return for this status. If this host's
// cluster is accessible and has a quorum, it returns the result of withQuorum.
func StatusExit(p joiner.Policy, o joiner.Observation, s joiner.Status, withQuorum func(joiner.Status) error) error {
	copied := joiner.CopiedData(p, o)
	switch denial, denied := joiner.ShutOut(p, o); {
	case copied != nil:
		return DeniedExit(*copied)
	case denied:
		return DeniedExit(denial)
	case !s.Quorum:
		why := joiner.WhyNot(p, o)
		why.Hint = withRecoverCommand(why, o.Disk, s)
		return exit.With(why.Exit, errors.New(logging.WithHint(why.Text, hintWithoutQuorum(p, o, s, why)))).WithHintFlags(why.HintFlags())
	case s.Data == joiner.OwnForeign:
		why := joiner.ForeignData(p, o, s.Cluster)
		return exit.Refused(errors.New(logging.WithHint(why.Text, why.Hint)))
	}
	return withQuorum(s)
}

// DeniedExit returns the error, including the exit code, for a command that was denied access to the cluster.
func DeniedExit(denial joiner.Plan) error {
	text := logging.WithHint(fmt.Sprintf("%s (%s)", denial.Text, denial.Reason), denial.Hint)
	return exit.With(denial.Exit, errors.New(text)).WithHintFlags(denial.HintFlags())
}

// ExitUnlessDone returns an error unless the plan's step is StepDone. A plan that is still waiting results in exit
// status 75.
func ExitUnlessDone(plan joiner.Plan) error {
	if plan.Step == joiner.StepDone {
		return nil
	}
	plan.Exit = max(plan.Exit, joiner.ExitNotNow)
	return DeniedExit(plan)
}

// ExitIfFragile returns the result of the status command: an error if the cluster would lose its quorum when one more
// voter fails.
func ExitIfFragile(s joiner.Status) error {
	if s.Tolerance < 1 {
		return exit.Silently(exit.CodeFragile)
	}
	return nil
}

// ExitUnlessCanStop returns the result of status --can-stop: an error unless this host's etcd can
// be stopped safely.
func ExitUnlessCanStop(s joiner.Status) error {
	if may, why := s.CanStop(); !may {
		return exit.With(exit.CodeFragile, fmt.Errorf("this host's etcd may not stop now: %s", why)).WithHintFlags(s.CanStopFlags())
	}
	return nil
}

// Obstacle explains why a request from this host to a member failed.
type Obstacle struct {
	Reason string
	// Check says how to find or remove the cause, and ends with a command.
	Check string
	// MayBeDown reports that the same failure would occur if etcd were stopped or hung, or if its host were off.
	MayBeDown bool
	// Refused and Hangs distinguish two such failures: the connection was refused, or it was accepted and never
	// answered.
	Refused, Hangs bool
}

// ObstacleOf explains a failed request. It returns false if the member did answer, or if no request was sent.
func ObstacleOf(f joiner.Failure, hasSecret bool) (Obstacle, bool) {
	u, err := url.Parse(f.URL)
	if err != nil || !(f.Denied != "" || strings.HasPrefix(f.Error, "GET ")) {
		return Obstacle{}, false
	}
	name := format.ShellWord(u.Hostname())
	cause, _, _ := strings.Cut(strings.TrimPrefix(f.Error, "GET "), "; and by gRPC")
	// f.Denied and f.Dated are not set for a failure at this host's own client port, because the address of that port
	// is only a guess. So the error text is checked as well.
	isTLS := f.Denied == joiner.TLSFailed || strings.Contains(cause, "TLS failure")
	hasValidityError := f.Dated || strings.Contains(cause, "expired") || strings.Contains(cause, "this host's certificate")
	showCertificate := "openssl s_client -connect " + format.ShellWord(u.Host) + " </dev/null 2>/dev/null | openssl x509 -noout -issuer -dates -ext subjectAltName"
	listeners := "ss -ltnp sport = :" + u.Port()
	o := Obstacle{MayBeDown: true, Hangs: f.Hangs}
	switch {
	case isTLS && hasValidityError && hasSecret:
		o = Obstacle{Reason: "a certificate has expired or is not yet valid",
			Check: "compare the clocks (date -u), and then renew the certificates: on " + name + " and on this host, run: elastic-etcd maintain"}
	case isTLS && hasValidityError:
		o = Obstacle{Reason: "a certificate has expired or is not yet valid",
			Check: "compare the clocks (date -u), and renew the certificate of this host or of " + name +
				". To see the dates of that member's certificate, run: " + showCertificate}
	case isTLS:
		o = Obstacle{Reason: "TLS fails", Check: "compare this host's CA and the address with the certificate of that member: " + showCertificate}
	case f.Denied != "":
		o = Obstacle{Reason: "it denies access", Check: "check the user and the password of this host: elastic-etcd check-config"}
	case strings.Contains(f.Error, "lookup "+u.Hostname()):
		o = Obstacle{Reason: "its name does not resolve", Check: "correct DNS or /etc/hosts on this host, until this prints an address: getent hosts " + name}
	case strings.Contains(f.Error, "connection refused"):
		o.Reason, o.Refused = "the port refuses connections", true
		o.Check = "check the firewalls, and check on " + name + " whether etcd listens at that address: " + listeners
	case f.Unreached:
		o.Reason = "no connection can be made"
		o.Check = fmt.Sprintf("check that no firewall drops port %s, and that %s is up and reachable without a proxy: ping -c 3 %[2]s", u.Port(), name)
	case f.Hangs:
		o.Reason, o.Check = "the port accepts connections and does not answer", "check on "+name+" whether etcd hangs or waits for a quorum: elastic-etcd status"
	default: // a proxy in front of a stopped etcd fails like this, too
		o.Reason, o.Check = "the answer is not that of etcd", "check on "+name+" whether a proxy or another program is using the port: "+listeners
	}
	o.Reason += " (" + cause + ")"
	return o, true
}

// hintWithoutQuorum returns the hint for a cluster without a quorum. If the usual hint advises starting members, but
// nothing shows that any are stopped, it describes the obstacle to reaching them instead.
func hintWithoutQuorum(p joiner.Policy, o joiner.Observation, s joiner.Status, why joiner.Plan) string {
	advice, rest, _ := strings.Cut(why.Hint, "; ")
	advisesStart := strings.HasPrefix(advice, "start ") && strings.Contains(advice, " members")
	if !advisesStart || slices.ContainsFunc(s.Cluster.Members, func(m joiner.Member) bool { return m.Health.Refused }) {
		return why.Hint
	}
	hint := ""
	for _, f := range o.Failures {
		switch obstacle, found := ObstacleOf(f, p.HasSecret); {
		case !found, obstacle.Refused && s.Voters == 0:
		case !obstacle.MayBeDown, obstacle.Refused: // omit the rest of the hint, because nothing suggests a recovery
			return obstacle.Check
		case hint == "" || f.Unreached:
			hint = obstacle.Check + "; " + rest
		}
	}
	return cmp.Or(hint, why.Hint)
}
