package rollout

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
)

var (
	old  = signed.Keys{"aaaaaaaa": []byte("old")}
	both = signed.Keys{"aaaaaaaa": []byte("old"), "bbbbbbbb": []byte("new")}
)

func TestLongReasonIsStillValid(t *testing.T) {
	o, r := Order{Serial: "s"}, Report{Member: 1, Serial: "s", State: Failed, Why: strings.Repeat("\x01", 1<<20)}
	if got := VerifyReports(both, o, map[string][]byte{ReportKey(1): r.Sign(both), ReportKey(2): r.Sign(both)}); len(got) != 1 || got[1].State != Failed {
		t.Errorf("got %.200v", got)
	}
}

// sample returns a file that another program has signed, with the keys of this test.
func sample(t *testing.T, name string) []byte {
	t.Helper()
	sealed, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return sealed
}

func TestStoredOrder(t *testing.T) {
	want := Order{Cluster: 0xc1, Session: "S", By: "n1", Title: "upgrade --to 3.7", Heartbeat: 4, Serial: "B", Series: "A", Task: Task{Verb: Upgrade, Version: "3.6", Goal: "3.7"}, Permit: Permit{0x2a, "N"}}
	if got, err := VerifyOrder(both, sample(t, "order-1.json")); err != nil || got != want {
		t.Errorf("got %+v, %v", got, err)
	}
	want.Title, want.Task = "restart --all", Task{Verb: Restart, IgnoreLostEndpoints: true}
	if got, err := VerifyOrder(both, sample(t, "order-2.json")); err != nil || got != want {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestStoredReport(t *testing.T) {
	want := Report{Member: 0x2a, Serial: "B", State: Acting, Nonce: "N", Why: "n3 holds the restart lock", Heartbeat: 4}
	if got := VerifyReports(both, Order{Serial: "B"}, map[string][]byte{ReportKey(0x2a): sample(t, "report-1.json")})[0x2a]; got != want || !got.IsBlocked() {
		t.Errorf("got %+v", got)
	}
}

func TestValidate(t *testing.T) {
	for text, want := range map[string]string{
		`{"verb":"restart","outage":true}`:                   "",
		`{"verb":"upgrade","version":"3.6","goal":"3.7"}`:    "",
		`{"verb":"drop","secret":"0123abcd"}`:                "",
		`{"verb":"reboot"}`:                                  "too old",
		`{"verb":"restart","only":"n1"}`:                     "too old",
		`{"verb":"restart","version":"3.6"}`:                 "invalid version or secret",
		`{"verb":"upgrade","version":"../3.6","goal":"3.7"}`: "invalid version or secret",
		`{"verb":"upgrade","version":"3.6\n","goal":"3.7"}`:  "invalid version or secret",
		`{"verb":"prefer","secret":"--force"}`:               "invalid version or secret",
	} {
		var task Task
		if err := json.Unmarshal([]byte(text), &task); err != nil {
			t.Fatal(err)
		}
		if err := task.Validate(); (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

// Each row changes one thing about a host that has the permit.
func TestWhenAHostActs(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Host, *Order)
		want   Action
	}{
		"it has the permit":         {func(*Host, *Order) {}, Act},
		"a permit for another host": {func(_ *Host, o *Order) { o.Permit.Member = 2 }, Wait},
		"an earlier nonce":          {func(_ *Host, o *Order) { o.Permit.Nonce = "earlier" }, Wait},
		"a new run":                 {func(h *Host, _ *Order) { h.Report = Report{} }, Check},
		"obeyed already":            {func(h *Host, o *Order) { h.Report, h.Record = Report{}, h.StartRecord(*o) }, SendReport},
		"it is unable":              {func(h *Host, o *Order) { h.Report, o.Permit.Nonce = Report{Serial: "s", State: Unable}, "" }, Wait},
		"after a gap":               {func(h *Host, _ *Order) { h.SinceLastRead = time.Minute }, Check},
		"the command is dead":       {func(h *Host, _ *Order) { h.UnchangedFor = time.Minute }, Leave},
		"it has stayed long":        {func(h *Host, _ *Order) { h.RunningFor = time.Hour }, Leave},
		"another cluster":           {func(_ *Host, o *Order) { o.Cluster = 8 }, Reject},
		"an unknown verb":           {func(h *Host, o *Order) { h.Report, o.Task.Verb = Report{}, "reboot" }, SendReport},
	} {
		h := Host{Cluster: 7, Member: 1, Report: Report{Member: 1, Serial: "s", State: Ready, Nonce: "n"}}
		o := Order{Cluster: 7, Serial: "s", Series: "s", Task: Task{Verb: Restart}, Permit: Permit{1, "n"}}
		c.change(&h, &o)
		if got := h.Next(both, o.Sign(both)).Action; got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
		if got := h.Next(both, o.Sign(old)).Action; got != Reject {
			t.Errorf("%s, signed with the old secret alone: %s", name, got)
		}
	}
}
