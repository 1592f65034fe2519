package vitals

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/incident"
)

func TestJournal(t *testing.T) {
	for _, c := range []struct {
		pid, message string
		topic        incident.Topic
		before       time.Duration
	}{
		{"9", `{"level":"warn","caller":"wal/wal.go:845","msg":"slow fdatasync","took":"9.5s","expected-duration":"1s"}`, incident.LoggedSync, 9500 * time.Millisecond},
		{"9", `2026-01-01 12:00:00.000000 W | wal: sync duration of 2.5s, expected less than 1s`, incident.LoggedSync, 2500 * time.Millisecond},
		{"9", `{"msg":"leader failed to send out heartbeat on time; took too long","to":"a1","expected-duration":"200ms","exceeded-duration":"11.8s"}`, incident.LoggedHeartbeat, 11800 * time.Millisecond},
		{"9", `{"msg":"leader failed to send out heartbeat on time; took too long","exceeded-duration":"8ms"}`, "", 0},
		{"9", `{"logger":"raft","msg":"raft.node: a1 lost leader b2 at term 3"}`, incident.LoggedElection, 0},
		{"1", `etcd.service: Main process exited, code=killed, status=9/KILL`, incident.LoggedSignal, 0},
		{"1", `etcd.service: A process of this unit has been killed by the OOM killer.`, incident.LoggedOOM, 0},
		// etcd logs the keys of slow requests, which any client chooses.
		{"9", `{"msg":"apply request took too long","request":"key:\"killed by the OOM killer\""}`, "", 0},
		{"9", `{"msg":"apply request took too long","request":"key:\"no space left on device\""}`, "", 0},
		{"9", `{"level":"fatal","msg":"failed to commit tx","error":"write db: no space left on device"}`, incident.LoggedDiskFull, 0},
	} {
		entry := fmt.Sprintf(`{"MESSAGE":%q,"_PID":%q,"__REALTIME_TIMESTAMP":"%d"}`+"\n", c.message, c.pid, noon.UnixMicro())
		lines := firstLines(strings.NewReader(`{"MESSAGE":[1,2]}` + "\n" + entry + entry))
		if c.topic == "" && len(lines) == 0 {
			continue
		}
		if len(lines) != 1 || lines[0].Topic != c.topic || noon.Sub(lines[0].Time) != c.before {
			t.Errorf("%s: got %+v", c.message, lines)
		}
	}
}

func TestExitIsRecordedFromALateJournal(t *testing.T) {
	const killed = `{"MESSAGE":"etcd.service: Main process exited, code=killed, status=9/KILL","_PID":"1","__REALTIME_TIMESTAMP":"1"}`
	for name, script := range map[string]string{
		"the line is not written yet": `if [ "$1" = --sync ]; then : >"$0.synced"; fi; test -e "$0.synced" || exit 0`,
		"the first search times out":  `test -e "$0.asked" || { : >"$0.asked"; exec sleep 60; }`,
	} {
		t.Run(name, func(t *testing.T) {
			h, bin := newHost(t, 1, &list{keys: map[string]etcdapi.Key{}}), t.TempDir()
			if err := os.WriteFile(filepath.Join(bin, "journalctl"), []byte("#!/bin/sh\n"+script+"\necho '"+killed+"'\n"), 0o755); err != nil {
				t.Fatal(err)
			}
			t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
			h.Policy.Unit, h.Disk.Running = "etcd.service", false
			h.record()
			kept, err := h.kept()
			if err != nil || len(kept) != 1 || !slices.ContainsFunc(kept[0].Journal, isAboutExit) {
				t.Errorf("the history has %+v: %v", kept, err)
			}
		})
	}
}
