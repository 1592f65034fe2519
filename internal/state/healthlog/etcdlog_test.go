package healthlog

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
)

func TestJournal(t *testing.T) {
	console := func(columns ...string) string { return "2026-01-01T12:00:00.497199Z\t" + strings.Join(columns, "\t") }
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
		{"1", `etcd.service: The kernel OOM killer killed some processes in this unit.`, incident.LoggedOOM, 0},
		{"9", `{"level":"info","msg":"received signal; shutting down","signal":"terminated"}`, incident.LoggedStop, 0},
		{"9", `{"level":"warn","msg":"alarm disarmed","alarm":"NOSPACE"}`, incident.LoggedDisarm, 0},
		{"9", console("info", "raft", "v3@v3.6.0/node.go:370", "raft.node: a1 lost leader b2 at term 3"), incident.LoggedElection, 0},
		{"9", console("info", "osutil/interrupt_unix.go:65", "received signal; shutting down", `{"signal": "terminated"}`), incident.LoggedStop, 0},
		{"9", console("warn", "wal/wal.go:845", "slow fdatasync", `{"took": "9.5s", "expected-duration": "1s"}`), incident.LoggedSync, 9500 * time.Millisecond},
		{"9", console("fatal", "backend/batch_tx.go:290", "failed to commit tx", `{"error": "write db: no space left on device"}`), incident.LoggedDiskFull, 0},
		// etcd logs the keys of slow requests, which any client chooses.
		{"9", console("warn", "txn/util.go:93", "apply request took too long", `{"request": "key:\"\ta.go:1\talarm disarmed\""}`), "", 0},
		{"9", `{"msg":"apply request took too long","request":"key:\"killed by the OOM killer\""}`, "", 0},
		{"9", `{"msg":"apply request took too long","request":"key:\"no space left on device\""}`, "", 0},
		{"9", `{"msg":"apply request took too long","request":"key:\" INFO: raft.node: a1 lost leader b2\""}`, "", 0},
		{"9", `read-only range request "key:\" INFO: raft.node: a1 lost leader b2\"" with result "" took too long (1s) to execute`, "", 0},
		{"9", `{"level":"fatal","msg":"failed to commit tx","error":"write db: no space left on device"}`, incident.LoggedDiskFull, 0},
	} {
		entry := fmt.Sprintf(`{"MESSAGE":%q,"_PID":%q,"__REALTIME_TIMESTAMP":"%d"}`+"\n", c.message, c.pid, noon.UnixMicro())
		var span incident.Span
		addLog(&span, scan(strings.NewReader(`{"MESSAGE":[1,2]}`+"\n"+entry+entry), parseJournalEntry))
		lines := span.Journal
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
			kept, err := h.readSpans()
			if err != nil || len(kept) != 1 || !slices.ContainsFunc(kept[0].Journal, isAboutExit) {
				t.Errorf("the history has %+v: %v", kept, err)
			}
		})
	}
}

func TestLogFile(t *testing.T) {
	local := func(second time.Duration, layout string) string {
		return noon.Add(second * time.Second).Local().Format(layout)
	}

	const zap, old = `{"level":"info","ts":"2006-01-02T15:04:05.000000Z0700","msg":"`, "2006-01-02 15:04:05.000000"
	path := filepath.Join(t.TempDir(), "etcd.log")
	content := strings.Join([]string{
		local(-5, zap) + `raft.node: a1 lost leader b2 at term 2"}`,
		local(5, zap) + `raft.node: a1 lost leader b2 at term 3"}`,
		"panic: a line without a time",
		local(9, "raft2006/01/02 15:04:05") + " INFO: raft.node: a1 elected leader b2 at term 4",
		local(20, old) + " W | wal: sync duration of 4s, expected less than 1s",
		local(21, old) + " W | wal: sync duration of 1s, expected less than 1s",
		local(30, zap) + `apply request took too long","took":"5s","expected-duration":"100ms","prefix":"","request":"key:secret"}`,
		local(40, zap) + `apply request took too long","took":"5s","expected-duration":"100ms","prefix":"read-only range "}`,
		local(50, "2006-01-02T15:04:05.000000Z0700") + "\tinfo\trafthttp/peer_status.go:53\tpeer became active\t" + `{"peer-id": "b2"}`,
	}, "\n")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}

	span := incident.Span{From: noon, To: noon.Add(time.Minute), Exit: &incident.Exit{}}
	addLog(&span, readLog(t.Context(), path, "", span.Period))
	var got []string
	for _, l := range span.Events {
		got = append(got, fmt.Sprint(l.Topic, " ", l.Time.Sub(noon), l.Text))
	}

	if want := []string{"no-leader 5s", "leader 9s", "sync 16s", "apply 25s"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	if alive := span.Exit.Within.From.Sub(noon); alive != 50*time.Second {
		t.Errorf("etcd is last known to have run after %s, want 50s", alive)
	}
}

func TestExpiredClients(t *testing.T) {
	const expired = "tls: failed to verify certificate: x509: certificate has expired or is not yet valid: current time is after its end"
	zap := func(message, address, serverName, cause string) string {
		return fmt.Sprintf(`{"level":"warn","ts":"2026-01-01T12:00:00.5Z","msg":%q,"remote-addr":%q,"server-name":%q,"error":%q}`, message, address, serverName, cause)
	}

	const client = "rejected connection on client endpoint"
	log := filepath.Join(t.TempDir(), "etcd.log")
	lines := []string{
		zap(client, "10.0.0.7:4711", "", expired),
		zap("rejected connection", "[fd00::8]:4711", "", expired),
		fmt.Sprintf(`%s I | embed: rejected connection from "10.0.0.9:4711" (error %q, ServerName "")`, noon.Local().Format(time.DateTime), expired),
		zap("rejected connection on peer endpoint", "10.0.0.2:4711", "", expired),
		zap(client, "10.0.0.3:4711", "", "x509: certificate signed by unknown authority"),
		zap(client, "10.0.0.4:4711", `","error":"`+expired, "EOF"), // the client chooses the server name
	}
	if err := os.WriteFile(log, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, l := range ExpiredClients(t.Context(), log, "", incident.Period{From: noon.Add(-time.Minute), To: noon.Add(time.Minute)}) {
		got = append(got, l.Text)
	}

	if want := []string{"10.0.0.9", "10.0.0.7", "[fd00::8]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
