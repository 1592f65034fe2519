package healthlog

import "testing"

func TestFirstFatal(t *testing.T) {
	const info = `{"level":"info","ts":"2027-01-04T21:43:03Z","msg":"request","key":"panic: forged"}` + "\n"
	for log, want := range map[string]string{
		info: "",
		info + `{"level":"fatal","msg":"discovery failed","error":"member 1 has already been bootstrapped"}`: "member 1 has already been bootstrapped",
		info + `{"level":"panic","msg":"failed to open database","error":"invalid database"}` + "\npanic: x": "failed to open database: invalid database",
		`{"level":"warn","msg":"failed to verify flags","error":"conflict"}`:                                 "failed to verify flags: conflict",
		"panic: assertion failed\n\ngoroutine 1 [running]:":                                                  "panic: assertion failed",
		"flag provided but not defined: -typo\nUsage:":                                                       "flag provided but not defined: -typo",
		"2027-01-04 21:43:03.423 I | etcdmain: fine\n2027-01-04 21:43:03.425 C | etcdmain: listen: in use":   "listen: in use",
		"etcd.service: Failed at step EXEC spawning /bin/etcd: Permission denied":                            "etcd.service: Failed at step EXEC spawning /bin/etcd: Permission denied",
		"etcd.service: Failed to load environment files: No such file or directory":                          "etcd.service: Failed to load environment files: No such file or directory",
		"etcd.service: Failed with result 'signal'.":                                                         "",
	} {
		if got := firstFatal(log); got != want {
			t.Errorf("firstFatal(%q) = %q, want %q", log, got, want)
		}
	}
}

// As a child of systemd, etcd 3.4 sends its level and its package as fields of the journal.
func TestFatalEntryOfTheJournal(t *testing.T) {
	for entry, want := range map[string]string{
		`{"MESSAGE":"listen: in use","PRIORITY":"2","PACKAGE":"etcdmain"}`:        "listen: in use",
		`{"MESSAGE":"wal: crc mismatch","PRIORITY":"2","PACKAGE":"etcdserver"}`:   "wal: crc mismatch",
		`{"MESSAGE":"error verifying flags","PRIORITY":"3","PACKAGE":"etcdmain"}`: "error verifying flags",
		`{"MESSAGE":"failed to dial","PRIORITY":"3","PACKAGE":"rafthttp"}`:        "",
		`{"MESSAGE":"ready","PRIORITY":"6","PACKAGE":"etcdmain"}`:                 "",
		`{"MESSAGE":"a line of a wrapper","PRIORITY":"2"}`:                        "",
		`{"MESSAGE":"panic: assertion failed","PRIORITY":"6"}`:                    "panic: assertion failed",
		`{"MESSAGE":[27,91],"PRIORITY":"6"}`:                                      "",
		`{"MESSAGE":"panic: cut o`:                                                "",
	} {
		if got := firstFatal(plainLine([]byte(entry))); got != want {
			t.Errorf("the error in %s is %q, want %q", entry, got, want)
		}
	}
}
