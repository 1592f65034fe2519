package cli

import (
	"strings"
	"testing"
)

func TestCheckMaintenance(t *testing.T) {
	const good = "ETCD_NAME=a\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.1:1\nELASTIC_ETCD_DISCOVERY=http://127.0.0.1:1/x\n"
	for line, mistake := range map[string]string{
		"DEFRAG_HOURS=2-5am":     "not a window of hours",
		"DEFRAG_HOURS=2-5":       "",
		"DEFRAG=yes":             "not one of",
		"DEFRAG=now":             "every minute",
		"DEFRAG=no":              "",
		"DEFRAG_DESPITE=defects": "neither",
		"HASHES=weekly":          "not daily",
		"SNAPSHOT_KEEP=ten":      "whole number",
		"SNAPSHOT_KEEP=0":        "at least 1",
		"SNAPSHOT_KEEP=10":       "",

		"ENDPOINTS_FORMAT=yaml\nELASTIC_ETCD_ENDPOINTS_FILE=/var/lib/x":                     "not text, env or json",
		"ENDPOINTS_FILE=/var/lib/x":                                                         "",
		"SNAPSHOT_RECIPIENT=AGE-SECRET-KEY-1HIDDEN":                                         "it is a secret key",
		"SNAPSHOT_RECIPIENT=age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p": "",
	} {
		files := map[string]string{"proc/cmdline": "", confFile: good + "ELASTIC_ETCD_" + line + "\n"}
		code, stdout, stderr := onHost(t, configuredHost(t, files), nil, "check-config")
		named := code == 78 && strings.Contains(stdout, ".conf:4: ") && strings.Contains(stdout, mistake)
		if mistake == "" && code != 0 || mistake != "" && !named || strings.Contains(stdout+stderr, "HIDDEN") {
			t.Errorf("%s: exit code %d, %s%s", line, code, stdout, stderr)
		}
	}
}
