package setup

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

func (h *testHost) ports(context.Context, secret.CAs, []joiner.Member) rotation.Members {
	return h.others
}

func TestRevertedHostTakesThePresentSecret(t *testing.T) {
	for _, withOldLine := range []bool{false, true} {
		h, present := newHost(t), newSecret(t)
		h.setUpInitialMember()
		h.runsOn(memberData, "active")
		ids := present.IDs()
		h.others = rotation.Members{{Answers: true, Trusts: ids, Accepts: ids, Signs: ids, FormerSecret: h.secret[0].ID}}
		req := h.request()
		req.New, req.Secret = false, present
		if withOldLine {
			req.Secret = slices.Concat(h.secret, present)
		}
		if _, err := h.run(req); err != nil {
			t.Fatal(err)
		}
		if h.read(SecretPath) != string(confwrite.SecretText(present)) || !h.has(dataDir+"/member/wal") {
			t.Errorf("the host is\n%s", h.state())
		}
	}
}

func TestSetupLeavesADroppedSecretOut(t *testing.T) {
	h, old := newHost(t), newSecret(t)
	h.setUpInitialMember()
	h.runsOn(memberData, "active")
	h.write(statedir.CertsDir("/", etcdUnit)+"/"+statedir.DroppedFile, `{"dropped":[{"id":"`+old[0].ID+`"}]}`, 0o600)
	req := h.request()
	req.Secret = old
	_, err := h.leavesNoTrace(req)
	h.wantError(err, joiner.ExitNeedsHuman, "has dropped")

	req.Secret = slices.Concat(old, h.secret)
	report, err := h.run(req)
	if err != nil || !strings.Contains(strings.Join(advice.Strings(report.Warnings), "\n"), old[0].ID+" is ignored") || h.read(SecretPath) != string(confwrite.SecretText(h.secret)) {
		t.Errorf("with both secrets: %v, and the warnings %q", err, report.Warnings)
	}
}

func TestSwitchToSigningSecretKeepsChosenCompaction(t *testing.T) {
	for name, chosen := range map[string]string{"the default": "", "a chosen value": "8h0m0s", "the default, but chosen": "1h0m0s"} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			first := h.request().with("auto-compaction", chosen)
			first.New = false
			_, err := h.run(first)
			h.must(err)

			second := h.request().with(signingFlag, "/etcd.secret")
			second.New = false
			report, err := h.run(second)
			h.must(err)

			_, rest, _ := strings.Cut(report.Text, "ELASTIC_ETCD_AUTO_COMPACTION=")
			got, _, _ := strings.Cut(rest, "\n")
			if got != chosen {
				t.Errorf("compaction after the switch = %q, want %q", got, chosen)
			}
		})
	}
}
