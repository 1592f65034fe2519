package life

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// risk is an entry of doctor's report.
type risk struct{ Code, Urgency, Text, Remedy string }

// checkDoctor fails if doctor reports a risk on any host that the cluster does not have.
func (l *life) checkDoctor() {
	for _, h := range l.members {
		for _, r := range l.risksOn(h) {
			if !l.isTrue(r, h) {
				journal, _ := h.Try("journalctl", "--lines=30", "--unit=elastic-etcd-*") // a later step may destroy the host
				l.Errorf("doctor reports a false risk on %s: %+v\n%s", h.Name, r, journal)
			}
		}
	}
}

// isTrue reports whether the cluster has a risk. Every risk that is not listed here is false.
func (l *life) isTrue(r risk, on *host) bool {
	switch r.Code {
	case "patroni-failsafe-off": // it would hide outages of etcd from the test
		return l.kind.hasPatroni
	case "patroni-unread":
		return l.kind.hasV2
	case "auth-off":
		return l.app.user == ""
	case "defects": // of the other minor versions, the tests have the latest patch release
		return l.want.minor == "3.4"
	case "stale-hosts":
		return !l.listsQuorum(on)
	case "restore-window-gaps":
		// Lost revisions have a higher urgency. maintain --nospace saves those that it compacts, but only on its own
		// host, so after two runs no single host may have them all.
		return l.hasCompactedTwice || (r.Urgency == "advice" && l.haveAllPaused())
	case "frequent-snapshots-stopped": // after the second compaction, a host waits until its next snapshot is due
		return l.hasCompactedTwice
	case "space-freed", "compacted-early":
		return l.wasFull
	case "self-repaired":
		return l.wasDamaged
	case "slow-syncs", "timeouts-too-short": // etcd measures these, and the test machine may be busy
		return true
	}

	return false
}

// listsQuorum reports whether the --hosts of a host has most of the current members.
func (l *life) listsQuorum(h *host) bool {
	list := strings.Split(l.printed(h.Run("cat", systemd.ConfigFile), `ELASTIC_ETCD_HOSTS=(.*)`), ",")
	listed := filter.Keep(l.members, func(m *host) bool { return slices.Contains(list, m.Addr) })
	return len(listed) > len(l.members)/2
}

// risksOn runs doctor until all members answer it in time, and have renewed a short certificate that is due.
func (l *life) risksOn(h *host) (risks []risk) {
	l.await("doctor to reach all members from "+h.Name, func(context.Context) error {
		out, _ := h.Try("sh", "-c", "elastic-etcd doctor -o json 2>/dev/null") // past outages make it exit with 3
		var report struct {
			Quorum bool
			Risks  []risk
		}
		if err := json.Unmarshal([]byte(out), &report); err != nil {
			return fmt.Errorf("%w in %q", err, out)
		}

		risks = report.Risks
		awaitsRenewal := l.kind.hasShortCertificates && slices.ContainsFunc(risks, risk.isDueRenewal)
		if !report.Quorum || slices.ContainsFunc(risks, risk.isTimeout) || awaitsRenewal {
			return fmt.Errorf("it reports %+v", report)
		}

		return nil
	})

	return risks
}

// isTimeout reports whether one slow answer can cause the risk.
func (r risk) isTimeout() bool { return r.Code == "member-down" || r.Code == "unreachable" }

// isDueRenewal reports whether the next run of maintain should end the risk.
func (r risk) isDueRenewal() bool { return r.Code == "certificate-ends" && r.Urgency == "soon" }
