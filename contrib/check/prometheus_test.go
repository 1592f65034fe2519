package check

import (
	"os/exec"
	"testing"

	"gopkg.in/yaml.v3"
)

// TestAlerts: Prometheus accepts the alerts. Each one fires when it should, and none does
// for a healthy host.
func TestAlerts(t *testing.T) {
	var file struct {
		Groups []struct {
			Rules []struct{ Alert, Expr string }
		}
	}
	if err := yaml.Unmarshal([]byte(read(t, alertsFile)), &file); err != nil || len(file.Groups) != 1 || len(file.Groups[0].Rules) < 7 {
		t.Fatalf("%+v, %v", file, err)
	}

	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("SKIPPED: promtool is missing (Debian: apt-get install prometheus)")
	}

	if stdout, stderr, code := run(t, exec.Command("promtool", "test", "rules", "testdata/alerts.yaml")); code != 0 {
		t.Errorf("promtool: %d\n%s%s", code, stdout, stderr)
	}
}
