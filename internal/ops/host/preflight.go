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

func (h *Host) addProxyFacts(ctx context.Context, o *joiner.Observation) {
	faults := h.proxyCheck.run(ctx, h.CheckProxy, h.Settings.Policy, *o)
	if h.GuessesProxy && len(faults) > 0 {
		o.Preflight.MayNotStart = true
		h.warnOnce("proxy", faults[0].Wrong+" (otherwise this host joins as a learner if it can, and needs elastic-etcd promote once etcd runs)")
		return
	}
	o.Preflight.Unstartable = slices.Concat(o.Preflight.Unstartable, faults)
}

// proxyCheck is the latest result of Host.CheckProxy.
type proxyCheck struct {
	faults   []joiner.Fault
	peerURLs []string
	at       time.Time
}

// run returns a fault if this host's etcd could not fetch the member list, because its proxy does not reach
// the running members. An etcd with data does not need that list to start, and neither does one that bootstraps a cluster.
func (c *proxyCheck) run(ctx context.Context, check func(context.Context, []string) error, p joiner.Policy, o joiner.Observation) []joiner.Fault {
	var urls []string
	for _, m := range o.Peers(p) {
		urls = append(urls, m.PeerURLs...)
	}

	if check == nil || o.Disk.State != joiner.DiskFresh || len(urls) == 0 {
		return nil
	}

	if slices.Equal(c.peerURLs, urls) && time.Since(c.at) < peerProbeInterval {
		return c.faults
	}

	var faults []joiner.Fault
	if err := check(ctx, urls); err != nil {
		faults = append(faults, joiner.Fault{What: "its environment", Wrong: err.Error(), Passing: true})
	}

	*c = proxyCheck{faults, urls, time.Now()}
	return faults
}

// peerProbeInterval is how long the results of a peer-port probe are reused. A waiting host observes several times a
// second, and each probe costs the members a TLS handshake.
const peerProbeInterval = 10 * time.Second

// peerProbe holds the results of the last peer-port probe.
type peerProbe struct {
	at      time.Time
	members []joiner.Member
	answers []joiner.PeerAnswer
}

// ProbePeerPorts connects to the peer ports of the running members in the same way as this host's etcd would.
func (h *Host) ProbePeerPorts(ctx context.Context, o joiner.Observation) []joiner.PeerAnswer {
	members := o.Peers(h.Settings.Policy)
	if h.Settings.Dialer == nil || len(members) == 0 {
		return nil
	}

	last := h.peerProbe
	sameMembers := slices.EqualFunc(members, last.members, func(a, b joiner.Member) bool { return a.ID == b.ID && slices.Equal(a.PeerURLs, b.PeerURLs) })
	anyAnswered := slices.ContainsFunc(last.answers, func(a joiner.PeerAnswer) bool { return a.Error == "" })
	if !sameMembers || !anyAnswered || time.Since(last.at) > peerProbeInterval {
		began := time.Now()
		answers := h.Probes.Knock(ctx, h.Settings.Dialer.In(o.EtcdRelease), members)
		h.peerProbe = peerProbe{began, members, secrets.MarkClockRejections(ctx, h.Settings.Certs, answers)}
	}

	return h.peerProbe.answers
}

// issueCertificateToJoin makes sure that a host without data has a certificate that the members accept. It runs before
// the probe of their peer ports, which presents that certificate.
func (h *Host) issueCertificateToJoin(ctx context.Context, o joiner.Observation) {
	mayJoin := h.decidesStart && o.Disk.State == joiner.DiskFresh && len(o.Clusters) > 0
	if !mayJoin || h.Settings.Certs == nil || time.Since(h.secretChosenAt) < peerProbeInterval {
		return
	}
	h.secretChosenAt = time.Now()
	h.Secrets().Choose(ctx, func() joiner.Observation { return o })
	if renewed, err := h.Settings.Certs.Renew(time.Now()); err != nil {
		h.Reporter.Log.Warnf("sign this host's certificates: %v", err)
	} else if len(renewed) > 0 {
		h.peerProbe = peerProbe{}
	}
}
