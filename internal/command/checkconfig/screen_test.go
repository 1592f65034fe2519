package checkconfig

import (
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

func TestScreen(t *testing.T) {
	const file = "/etc/elastic-etcd/elastic-etcd.conf"
	warning := conffile.FindingJSON{Text: advice.Of("ufw has closed port 2380. To open the firewall, run: `ufw allow 2380/tcp`"), Warning: true}
	mistake := conffile.FindingJSON{Place: file + ":3", Text: advice.Of("ELASTIC_ETCD_HOST is not a variable of " +
		"elastic-etcd")}
	findings := map[string][]conffile.FindingJSON{"valid": nil, "warning": {warning}, "error": {warning, mistake}}

	datadriven.RunTest(t, "testdata/screen", func(_ *testing.T, d *datadriven.TestData) string {
		r := report{Files: []string{file}, Unit: "etcd.service", Findings: findings[d.Cmd]}
		return screen.Terminal{Width: 80}.Render(r)
	})
}
