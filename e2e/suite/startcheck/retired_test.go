package startcheck_test

import (
	"fmt"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/joiner"
)

// flagsOf reports which of the flags a minor version of etcd supports.
func flagsOf(t *testing.T, minor int64, flags []string) map[string]bool {
	binary, err := etcds.Binary(fmt.Sprint("3.", minor))
	must(t, err)
	help, _ := exec.Command(binary, "--help").CombinedOutput()
	has := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^\s+(?:--([\w-]+)|([A-Z]\w+)=true\|false)`).FindAllSubmatch(help, -1) {
		has[string(m[1])+string(m[2])] = true
	}

	for _, flag := range flags {
		if !has[flag] { // --help omits some flags
			out, _ := exec.Command(binary, "--version", "--"+flag+"=").CombinedOutput()
			has[flag] = !strings.Contains(string(out), "flag provided but not defined")
		}
	}

	maps.DeleteFunc(has, func(_ string, is bool) bool { return !is })
	return has
}

// TestRetiredSettings checks that the table lists each flag that a minor version of etcd removes, and that the flag's
// successor exists from the minor version that the table gives.
func TestRetiredSettings(t *testing.T) {
	table := slices.DeleteFunc(startcheck.RetiredSettings(), func(r startcheck.Retired) bool { return strings.Contains(r.Flag, "catch-up") }) // a key in the configuration file, not a flag
	listed := []string{"proxy", "discovery", "discovery-proxy"}                                                                               // elastic-etcd's decision replaces these
	for _, r := range table {
		listed = append(listed, r.Flag)
	}

	has := map[int64]map[string]bool{}
	for minor := int64(4); minor <= 7; minor++ {
		has[minor] = flagsOf(t, minor, listed)
		for flag := range has[minor-1] {
			if isGate := flag[0] < 'a'; !has[minor][flag] && !isGate && !slices.Contains(listed, flag) {
				t.Errorf("etcd 3.%d has dropped --%s: add it to the table", minor, flag)
			}
		}
	}

	for _, r := range table {
		if r.RemovedIn == 4 { // the tests cannot build etcd 3.3
			if has[4][r.Flag] || !flagsOf(t, 4, []string{r.Successor})[r.Successor] {
				t.Errorf("etcd 3.4 has --%s, or lacks --%s", r.Flag, r.Successor)
			}
			continue
		}
		if !has[r.RemovedIn-1][r.Flag] || has[r.RemovedIn][r.Flag] {
			t.Errorf("etcd 3.%d is not the first without --%s", r.RemovedIn, r.Flag)
		}
		if next := r.Successor + r.Gate; next != "" && (has[r.Since-1][next] || !has[r.Since][next] || !has[7][next]) {
			t.Errorf("etcd 3.%d is not the first with %s, or 3.7 lacks it", r.Since, next)
		}
	}
}

// TestRouteAsksEtcd checks that CheckRoute asks the etcd binaries, and so finds problems that no table lists.
func TestRouteAsksEtcd(t *testing.T) {
	program := func(version string, minor int64) startcheck.Program {
		binary, err := etcds.Binary(version)
		must(t, err)
		return startcheck.Program{Path: binary, Version: joiner.Version{Major: 3, Minor: minor}}
	}

	u := generator.Unit{Command: []string{"/usr/bin/etcd"}, Environment: map[string]string{"ETCD_SOCKET_REUSE_PORT": "true", "ETCD_TYPO": "1", "ETCD_V2_DEPRECATION": "not-yet"}}
	for _, c := range []struct {
		to   startcheck.Program
		want string
	}{
		{program("3.6", 6), `ETCD_V2_DEPRECATION is "not-yet", which etcd rejects`},
		{program("3.4", 8), "ETCD_SOCKET_REUSE_PORT would be ignored by etcd 3.8"}, // stands in for a release that drops it
	} {
		found := fmt.Sprint(startcheck.Of(u, etcdconf.OfUnit(u, "")).CheckRoute(t.Context(), program("3.5", 5), c.to))
		if !strings.Contains(found, c.want) || strings.Contains(found, "TYPO") {
			t.Errorf("got %s, want %s", found, c.want)
		}
	}
}
