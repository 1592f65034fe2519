package host

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/ops/secrets"
	"github.com/sttts/elastic-etcd/joiner"
)

// startCheck is the latest result of package startcheck.
type startCheck struct {
	faults   []joiner.Fault
	cautions []string
	program  startcheck.Program
	at       time.Time
}

// startCheckAge is how long a result is reused. The check runs etcd, which should not happen as often as members are
// probed.
const startCheckAge = 3 * time.Second

// run returns the problems that would make this host's etcd fail at startup, and those that only deserve a
// warning. A host with data starts regardless, so for that start the etcd binary runs only if a value looks wrong.
func (c *startCheck) run(ctx context.Context, s settings.Settings, etcd *etcdbin.Program, o joiner.Observation) ([]joiner.Fault, []string) {
	program := startcheck.Program{PackagedBinary: etcd.Chosen.Etcd, Version: o.EtcdVersion, Release: o.EtcdRelease}
	if o.Disk.State != joiner.DiskData {
		program.Path = etcd.EtcdPath()
	}

	if c.program == program && time.Since(c.at) < startCheckAge {
		return c.faults, c.cautions
	}

	var faults []joiner.Fault
	var cautions []string
	for _, p := range s.Next.Check(ctx, program) {
		if p.Advisory {
			cautions = append(cautions, p.Text)
		} else if !p.Uncertain {
			faults = append(faults, joiner.Fault{What: cmp.Or(p.Place, s.Policy.Unit, "etcd"), Wrong: p.Text, Passing: p.Transient})
		}
	}

	if o.Disk.State == joiner.DiskData {
		for _, p := range s.Next.RejectedValues(ctx, etcd.EtcdPath()) {
			cautions = append(cautions, "etcd may fail to start: "+cmp.Or(p.Place, s.Policy.Unit, "etcd")+": "+p.Text)
		}
	}

	// While a host without data waits, another interface may come up, or it may get its SRV record.
	if check := s.CheckAddress; check != nil {
		if err := check(); err != nil {
			faults = append(faults, joiner.Fault{What: "this start", Wrong: err.Error(), Passing: true})
		}
	}

	if text := OwnQuotaWarning(s); text != "" && o.Disk.State == joiner.DiskData {
		cautions = append(cautions, text)
	}

	*c = startCheck{faults, cautions, program, time.Now()}
	return faults, cautions
}

// PeerProbeInterval is how long the results of a peer-port probe are reused. A waiting host observes several times a
// second, and each probe costs the members a TLS handshake.
const PeerProbeInterval = 10 * time.Second

// peerProbe holds the results of the last peer-port probe.
type peerProbe struct {
	at      time.Time
	members []joiner.Member
	answers []joiner.PeerAnswer
}

// ProbePeerPorts connects to the peer ports of the running members in the same way as this host's etcd would.
func (sc *Scanner) ProbePeerPorts(ctx context.Context, o joiner.Observation) []joiner.PeerAnswer {
	members := o.Peers(sc.settings.Policy)
	if sc.settings.Dialer == nil || len(members) == 0 {
		return nil
	}

	last := sc.peerProbe
	sameMembers := slices.EqualFunc(members, last.members, func(a, b joiner.Member) bool { return a.ID == b.ID && slices.Equal(a.PeerURLs, b.PeerURLs) })
	anyAnswered := slices.ContainsFunc(last.answers, func(a joiner.PeerAnswer) bool { return a.Error == "" })
	if !sameMembers || !anyAnswered || time.Since(last.at) > PeerProbeInterval {
		began := time.Now()
		answers := sc.api.Probes.ProbePeerPorts(ctx, sc.settings.Dialer.In(o.EtcdRelease), members)
		sc.peerProbe = peerProbe{began, members, secrets.MarkClockRejections(ctx, sc.settings.Certs, answers)}
	}

	return sc.peerProbe.answers
}

// ForgetPeerPorts makes the next scan probe the peer ports again, as is necessary with a new certificate.
func (sc *Scanner) ForgetPeerPorts() { sc.peerProbe = peerProbe{} }
