package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// risksOn returns each risk that doctor finds as "CODE URGENCY [MEMBERS]". It leaves out those that depend on
// what else runs on this machine.
func risksOn(h *cluster.Host) (all []string, err error) {
	r := h.Elastic("doctor", "-o", "json")
	var report struct {
		Risks []struct {
			Code, Urgency string
			Members       []string
		}
	}
	if err := json.Unmarshal([]byte(r.Stdout), &report); err != nil {
		return nil, fmt.Errorf("%w: %s", err, r)
	}
	for _, risk := range report.Risks {
		slices.Sort(risk.Members)
		if !slices.Contains([]string{"shared-disk", "slow-syncs"}, risk.Code) {
			all = append(all, fmt.Sprint(risk.Code, " ", risk.Urgency, " ", risk.Members))
		}
	}
	return all, nil
}

// wantRisks waits until doctor finds these risks, in this order, and no others but advice.
func (s *site) wantRisks(h *cluster.Host, want ...string) {
	s.Helper()
	s.lab.WaitFor(fmt.Sprintf("the risks %q", want), func(context.Context) error {
		got, err := risksOn(h)
		got = slices.DeleteFunc(got, func(risk string) bool { return strings.Contains(risk, " advice ") && !slices.Contains(want, risk) })
		if err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("doctor finds %q", got)
		}
		return err
	})
}

// TestDoctorRisks provokes one risk after the other, and asks another member.
func TestDoctorRisks(t *testing.T) {
	t.Parallel()
	s := &site{T: t, lab: cluster.New(t)}
	hosts := s.lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.5")...)[0])
	asked, odd := hosts[0], hosts[2]
	start := func(h *cluster.Host, timeout string) {
		h.Start(append(h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(hosts...), "--election-timeout", timeout)...)
	}
	maintain := func(h *cluster.Host) { s.wantInOrder(h.Elastic("maintain", "--hashes=no", "--defrag=no"), 0) }
	for _, h := range hosts {
		start(h, "1000")
	}
	s.lab.WaitHealthy(3, hosts...)
	for _, h := range hosts {
		maintain(h)
	}
	s.wantRisks(asked, "auth-off advice []", "snapshot-old advice []")

	odd.Stop()
	s.wantRisks(asked, fmt.Sprintf("member-down now [%s]", odd.Name))

	start(odd, "3000")
	s.lab.WaitHealthy(3, hosts...)
	maintain(odd)
	all := fmt.Sprint([]string{hosts[0].Name, hosts[1].Name, hosts[2].Name})
	s.wantRisks(asked, "timeouts-differ soon "+all)

	hosts[1].Freeze()
	odd.Kill()
	s.wantRisks(asked, fmt.Sprintf("no-quorum now [%s %s]", hosts[1].Name, odd.Name))
	hosts[1].Thaw()
}
