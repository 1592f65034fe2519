package bootstrap

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestFormats starts etcd with the output formats that other tests do not use:
// variables and a configuration file.
func TestFormats(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 2)
			hosts := s.Lab.Hosts(2, version)
			runs := []*cluster.Running{
				hosts[0].ElasticStart(append(s.Flags(hosts[0]), "-o=env")...),
				hosts[1].ElasticStart(append(s.Flags(hosts[1]), "-o=json")...),
			}
			launchByEnv(s, hosts[0], runs[0].Wait())
			launchByFile(s, hosts[1], runs[1].Wait())
			s.Lab.WaitHealthy(2, hosts...)
		})
	}
}

// launchByEnv passes the variables to etcd.
func launchByEnv(s *scenario.Scenario, h *cluster.Host, r cluster.Result) {
	s.Helper()
	s.Want(r, 0, scenario.BootstrapReasons)
	h.Launch(printedVariables(r.Stdout), h.MachineFlags()...)
}

// printedVariables parses the output of -o env.
func printedVariables(output string) (env []string) {
	for line := range strings.SplitSeq(strings.TrimSpace(output), "\n") {
		name, value, _ := strings.Cut(line, "=")
		env = append(env, name+"="+strings.Trim(value, `"`)) // these values need no escapes
	}
	return env
}

// launchByFile starts etcd with a configuration file. It adds the flags of the machine to the file, because etcd
// ignores its flags when it is given a file.
func launchByFile(s *scenario.Scenario, h *cluster.Host, r cluster.Result) {
	s.Helper()
	s.Want(r, 0, scenario.BootstrapReasons)
	config := map[string]string{}
	if err := json.Unmarshal([]byte(r.Stdout), &config); err != nil {
		s.Fatal(err)
	}

	for _, flag := range h.MachineFlags() {
		name, value, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
		config[name] = value
	}

	b, err := json.Marshal(config)
	if err != nil {
		s.Fatal(err)
	}

	file := filepath.Join(s.TempDir(), "etcd.json")
	if err := os.WriteFile(file, b, 0o644); err != nil {
		s.Fatal(err)
	}

	h.Launch(nil, "--config-file="+file)
}
