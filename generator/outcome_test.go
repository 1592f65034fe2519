package generator

import (
	"testing"
	"time"
)

func TestReadOutcome(t *testing.T) {
	ran := func(path string, ignored bool, started uint64, code, status int32) []any {
		return []any{path, []string{path, "now"}, ignored, started, uint64(1), started + 1, uint64(2), uint32(7), code, status}
	}

	got := readOutcome(map[string]any{
		"Result": "exit-code", "ExecMainStartTimestamp": uint64(5), "ExecMainCode": int32(2), "ExecMainStatus": int32(9),
		"ExecCondition":   [][]any{ran("/usr/bin/elastic-etcd", false, 10, 1, 0)},
		"ExecStartPre":    [][]any{ran("/bin/false", false, 20, 1, 1), ran("/bin/ignored", true, 30, 1, 1)},
		"ExecStartPost":   [][]any{ran("/bin/earlier", false, 6, 1, 3)},
		"ConditionResult": false, "ConditionTimestamp": uint64(40), "AssertResult": false, "AssertTimestamp": uint64(0),
		"Conditions": [][]any{{"ConditionHost", false, false, "n1", int32(1)}, {"ConditionPathExists", false, true, "/etc/off", int32(-1)}},
		"Requires":   []string{"a.mount"}, "BindsTo": []string{"b.service"},
	})
	want := Outcome{
		Result: "exit-code", Main: Exit{Started: time.UnixMicro(5), Killed: true, Status: 9},
		Control: Exit{Directive: "ExecStartPre", Command: "/bin/false now", Started: time.UnixMicro(20), Status: 1},
		Unmet:   "ConditionPathExists=!/etc/off", UnmetAt: time.UnixMicro(40), Needs: "a.mount b.service",
	}
	if got != want {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}
