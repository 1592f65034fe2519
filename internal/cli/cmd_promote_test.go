package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/ui/help"
)

// TestKernelFlagsOfPromote puts every flag of apply on the kernel command line. The generated drop-in must pass to
// promote only the flags that promote supports.
func TestKernelFlagsOfPromote(t *testing.T) {
	a, cmdline := blankApp(), ""
	for _, name := range help.FlagNames(applyCommand(a).Flags) {
		if name != "unit" {
			cmdline += "elastic_etcd." + name + "=x "
		}
	}

	out := t.TempDir()
	root := configuredHost(t, map[string]string{"proc/cmdline": cmdline + "elastic_etcd.name=n1", "etc/systemd/system/etcd.service": ""})
	if err := generator.Generate(generator.Host{Root: root, Binary: "/elastic-etcd"}, out); err != nil {
		t.Fatal(err)
	}

	wiring, err := os.ReadFile(filepath.Join(out, "etcd.service.d", generator.WiringName))
	if err != nil {
		t.Fatal(err)
	}

	known := help.FlagNames(slices.Concat(a.flags.decision(), a.flags.logging(), promoteCommand(a).Flags))
	given := regexp.MustCompile(`"--([a-z-]+)`).FindAllSubmatch(regexp.MustCompile(`(?m)^ExecStartPost=.*`).Find(wiring), -1)
	for _, flag := range given {
		if !slices.Contains(known, string(flag[1])) {
			t.Errorf("promote has no flag --%s", flag[1])
		}
	}

	if len(given) != 3 { // --no-block, --unit, --name
		t.Errorf("%d flags for promote:\n%s", len(given), wiring)
	}
}
