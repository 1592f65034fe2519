package setup

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

func warns(r Report, text string) bool {
	return slices.ContainsFunc(r.Warnings, func(w string) bool { return strings.Contains(w, text) })
}

func TestGroupRejectsNew(t *testing.T) {
	h := newHost(t)
	inGroup := h.request().with("group", "true")
	byState := inGroup.with("initial-cluster-state", "new")
	byState.New = false
	for _, req := range []Request{inGroup, byState} {
		_, err := h.leavesNoTrace(req)
		h.wantError(err, exit.CodeUsage, "--new cannot be combined with --group")
	}

	report, err := h.run(inGroup.with("discovery", "https://discovery.example.org/token"))
	h.must(err)
	if report.hasAction(AllowBootstrap) {
		t.Error("a host with a token has kept --new")
	}
	_, err = h.leavesNoTrace(h.request().with("hosts", "127.89.0.1"))
	h.wantError(err, exit.CodeUsage, "--group=false")
	_, err = h.run(h.request().with("hosts", "127.89.0.1").with("group", "false"))
	h.must(err)
	if !h.has(markFile) {
		t.Errorf("--group=false does not allow --new:\n%s", h.read(confwrite.Path))
	}
}

func TestGroupDropsTheSizeOfTheList(t *testing.T) {
	for size, stays := range map[string]bool{"3": false, "5": true} {
		r := run{Request: Request{Flags: confwrite.Flags{"group": "true"}}, root: newHost(t).root}
		dropped := r.obsoleteVariables("ELASTIC_ETCD_HOSTS=" + founders + "\nELASTIC_ETCD_CLUSTER_SIZE=" + size + "\n")
		if slices.Contains(dropped, "ELASTIC_ETCD_CLUSTER_SIZE") == stays {
			t.Errorf("three hosts and the size %s: dropped %v", size, dropped)
		}
	}
}

func TestHealthCheckWarning(t *testing.T) {
	const noListener = "set ETCD_LISTEN_METRICS_URLS"
	for listener, want := range map[string]string{
		"":                      noListener,
		"http://127.0.0.1:2381": noListener,
		"https://0.0.0.0:2381":  noListener,
		"http://0.0.0.0:9000":   HealthPath + " on port 9000",
	} {
		h := newHost(t)
		h.etcdEnv = map[string]string{"ETCD_LISTEN_METRICS_URLS": listener}
		line := Request{Flags: confwrite.Flags{"hosts": founders}, Secret: h.secret}
		report, err := h.run(line.with("group", "true"))
		if err != nil || !warns(report, want) {
			t.Errorf("%q: want %q, got %q, %v", listener, want, report.Warnings, err)
		}
		if report, err = h.run(line.with("group", "false")); err != nil || warns(report, "health check") {
			t.Errorf("%q without a group: %q, %v", listener, report.Warnings, err)
		}
	}
}
