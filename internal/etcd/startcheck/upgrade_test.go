package startcheck

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestCheckRoute covers the rules for an etcd that is not installed. The tests in e2e/suite/startcheck use real
// binaries.
func TestCheckRoute(t *testing.T) {
	const inVariables, inCommand = "Environment= of etcd.service: ", "ExecStart= of etcd.service: "
	for _, c := range []struct {
		minors   []int64
		settings string // flags, variables, or the lines of a file
		want     string
	}{
		{[]int64{5, 6}, "--enable-v2=false", inCommand + "--enable-v2 is not a flag of etcd 3.6, which would fail to start because of it: remove it"},
		{[]int64{5, 6}, "ETCD_ENABLE_V2=false", "warning: " + inVariables + "ETCD_ENABLE_V2 will be ignored by etcd 3.6, which changes nothing: remove it afterwards"},
		{[]int64{5, 6, 7}, "ETCD_ENABLE_V2=1", inVariables + "ETCD_ENABLE_V2 would be ignored by etcd 3.6: move all clients of the v2 API to v3 (Patroni uses v2 if its configuration has an etcd section), then remove the setting (docs/restart.md)"},
		{[]int64{6, 7}, "ETCD_ENABLE_V2=true ETCD_TYPO=1 --proxy=off --discovery=http://x", ""},
		{[]int64{5, 6}, "--experimental-initial-corrupt-check", ""},
		{[]int64{6, 7}, "--experimental-initial-corrupt-check", inCommand + "--experimental-initial-corrupt-check is not a flag of etcd 3.7, which would fail to start because of it: replace it with --feature-gates=InitialCorruptCheck=true"},
		{[]int64{6, 7}, "ETCD_FEATURE_GATES=LeaseCheckpoint=true ETCD_EXPERIMENTAL_TXN_MODE_WRITE_WITH_SHARED_BUFFER=false", inVariables + "ETCD_EXPERIMENTAL_TXN_MODE_WRITE_WITH_SHARED_BUFFER would be ignored by etcd 3.7: replace it with ETCD_FEATURE_GATES=LeaseCheckpoint=true,TxnModeWriteWithSharedBuffer=false"},
		{[]int64{4, 5, 6, 7}, "ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME=1h", inVariables + "ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME would be ignored by etcd 3.7: upgrade to 3.6 first, which supports both settings, then replace it with ETCD_CORRUPT_CHECK_TIME=1h, and continue to 3.7"},
		{[]int64{6, 7}, "ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME=0s", "warning: " + inVariables + "ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME will be ignored by etcd 3.7, which changes nothing: remove it afterwards"},
		{[]int64{5, 6, 7}, "ETCD_EXPERIMENTAL_MEMORY_MLOCK=true ETCD_MEMORY_MLOCK=true", inVariables + "ETCD_EXPERIMENTAL_MEMORY_MLOCK is set together with its successor, so etcd 3.6 would fail to start: remove one of them"},
		{[]int64{6, 7}, "experimental-snapshot-catch-up-entries: 9", "FILE: experimental-snapshot-catch-up-entries would be ignored by etcd 3.7: replace it with snapshot-catchup-entries: 9"},
		{[]int64{4, 5}, "debug: true", "FILE: debug would be ignored by etcd 3.5: replace it with log-level: debug"},
		{[]int64{4, 5}, "ETCD_EXPERIMENTAL_BACKEND_BBOLT_FREELIST_TYPE=array", inVariables + "ETCD_EXPERIMENTAL_BACKEND_BBOLT_FREELIST_TYPE would be ignored by etcd 3.5: set ETCD_BACKEND_BBOLT_FREELIST_TYPE=array as well"},
		{[]int64{4, 5, 6}, "ETCD_LOGGER=capnslog", inVariables + `with etcd 3.5, ETCD_LOGGER is "capnslog", but etcd 3.5 supports only zap: remove it`},
		{[]int64{6, 5}, "ETCD_FEATURE_GATES=InitialCorruptCheck=true", inVariables + "ETCD_FEATURE_GATES would be ignored by etcd 3.5: remove it, and set experimental-initial-corrupt-check instead"},
		{[]int64{3, 4}, "ETCD_NAME=n1", "warning: version 3.4 no longer serves the v2 API by default (Patroni uses it if its " +
			"configuration has an etcd section): to keep it, first set ETCD_ENABLE_V2=true on all members"},
		{[]int64{3, 4}, "ETCD_ENABLE_V2=true", ""},
		{[]int64{3, 3}, "ETCD_NAME=n1", ""},
		{[]int64{3, 4}, "--enable-v2=false --ca-file=/ca", inCommand + "--ca-file is not a flag of etcd 3.4, " +
			"which would fail to start because of it: replace it with --trusted-ca-file=/ca"},
		{[]int64{3, 4}, "ETCD_ENABLE_V2=true ETCD_PEER_CA_FILE=/ca", inVariables + "ETCD_PEER_CA_FILE would be ignored " +
			"by etcd 3.4: replace it with ETCD_PEER_TRUSTED_CA_FILE=/ca"},
		{[]int64{3, 4}, "enable-v2: true\npeer-transport-security: {ca-file: /ca}", "FILE: peer-ca-file would be ignored " +
			"by etcd 3.4: replace it with trusted-ca-file: /ca below peer-transport-security"},
		{[]int64{3, 4}, "enable-v2: true\nlog-output: default", "FILE: log-output is not a list, so etcd 3.4 would fail " +
			"to start: replace it with log-outputs: [default]"},
		{[]int64{3, 4}, "ETCD_ENABLE_V2=true ETCD_NAME=n1 --name=n1", inCommand + "with etcd 3.4, --name is also set as " +
			"ETCD_NAME, and etcd fails to start if both are set: remove one of them"},
		{[]int64{5, 5}, "ETCD_ENABLE_V2=true ETCD_HEARTBEAT_INTERVAL=0", ""},
	} {
		u := generator.Unit{Name: "etcd.service", Command: []string{"/usr/bin/etcd"}, Environment: map[string]string{}}
		for word := range strings.FieldsSeq(c.settings) {
			if name, value, _ := strings.Cut(word, "="); strings.HasPrefix(name, "ETCD_") {
				u.Environment[name] = value
			} else {
				u.Command = append(u.Command, word)
			}
		}
		conf, file := etcdconf.OfUnit(u, ""), filepath.Join(t.TempDir(), "etcd.yml")
		if strings.Contains(c.settings, ": ") {
			if err := os.WriteFile(file, []byte(c.settings), 0o644); err != nil {
				t.Fatal(err)
			}
			conf = etcdconf.OfFile(file)
		}
		var route []Program
		for _, minor := range c.minors {
			route = append(route, Program{Version: joiner.Version{Major: 3, Minor: minor}})
		}
		var lines []string
		for _, p := range Of(u, conf).CheckRoute(t.Context(), route[0], route[1:]...) {
			lines = append(lines, map[bool]string{false: "warning: "}[p.IsFatal()]+strings.ReplaceAll(p.String(), file, "FILE"))
		}
		if got := strings.Join(lines, "\n"); got != c.want {
			t.Errorf("%v with %s:\n got %s\nwant %s", c.minors, c.settings, got, c.want)
		}
	}
}
