package restore

import (
	"io"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/joiner"
)

func permitFreshStart(t *testing.T, s settings.Settings) (joiner.Plan, error) {
	t.Helper()
	log := logrus.New()
	log.SetOutput(io.Discard)
	s.Policy.Consents = true
	h, err := host.New(s, logging.NewReporter(log), host.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	return PermitFreshStart(t.Context(), h, new(etcdunit.Target))
}

// The permit would replace the used bootstrap record, which is what keeps the host from using its token again.
func TestNoFreshStartWithAToken(t *testing.T) {
	s := hostWithToken(t)()
	if _, err := permitFreshStart(t, s); err == nil || datadir.HasFreshStartPermit(s.Policy.DataDir) {
		t.Errorf("error = %v, want a refusal and no permit", err)
	}
}

func TestFreshStartEndsTheWaitForARestoredCluster(t *testing.T) {
	o := settings.Defaults("")
	o.Name, o.DataDir, o.HistoryDir = "n2", t.TempDir(), t.TempDir()
	o.Sources.InitialCluster, o.Sources.InitialClusterState = "n2=http://127.0.0.1:1", joiner.StateNew
	read := func() settings.Settings {
		s, err := settings.Read(o, nil, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		return s
	}

	if err := restoredTarget.Record(read(), joiner.Disk{State: joiner.DiskFresh}); err != nil {
		t.Fatal(err)
	}
	if read().Policy.WhenEmpty {
		t.Fatal("the host may bootstrap after repair --join")
	}

	if plan, err := permitFreshStart(t, read()); err != nil || plan.Reason != joiner.RepairDone {
		t.Fatalf("reason = %s (%v), want %s", plan.Reason, err, joiner.RepairDone)
	}
	if !read().Policy.WhenEmpty || !datadir.HasFreshStartPermit(o.DataDir) {
		t.Error("the host still may not bootstrap")
	}
}

func TestRepeatedFreshStartKeepsTheTokens(t *testing.T) {
	s := settings.Settings{Policy: joiner.Policy{DataDir: t.TempDir()}}
	agreed := joiner.BootstrapRecord{Token: joiner.SampleToken, MemberID: 7, FreshStart: true}
	if err := datadir.WriteRecord(s.Policy.DataDir, "", agreed); err != nil {
		t.Fatal(err)
	}

	if _, err := permitFreshStart(t, s); err != nil {
		t.Fatal(err)
	}
	if d, err := datadir.Read(s.Policy.DataDir, ""); err != nil || d.Record.Token != agreed.Token {
		t.Errorf("record = %+v (%v), want the token %q", d.Record, err, agreed.Token)
	}
}
