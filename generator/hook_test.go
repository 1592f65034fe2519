package generator

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestWhichLineIsAHook(t *testing.T) {
	for lines, want := range map[string]bool{
		"ExecStartPre=+/usr/bin/elastic-etcd apply --hosts a,b":               true,
		"ExecCondition = +elastic-etcd --hosts a,b apply":                     true,
		"ExecStartPre=+/opt/bin/elastic-etcd \\\n# why\n  apply":              true,
		"ExecStartPre=+/usr/bin/elastic-etcd \\\r\n apply\r":                  true,
		`ExecStartPre=+"/usr/bin/elastic-etcd" 'apply'`:                       true,
		"ExecStartPre=+/usr/bin/elastic-etcd apply --unit=%n":                 true,
		"ExecStartPre=+/usr/bin/elastic-etcd apply --unit etcd":               true,
		"ExecStartPre=+/usr/bin/elastic-etcd apply --unit=other.service":      false,
		"ExecStartPre=-+/usr/bin/elastic-etcd apply":                          false,
		"ExecStartPre=+-/usr/bin/elastic-etcd apply":                          false,
		"ExecStartPre=-/usr/bin/elastic-etcd apply":                           false,
		"#ExecStartPre=+/usr/bin/elastic-etcd apply":                          false,
		"ExecStartPre=+/usr/bin/elastic-etcd check-config":                    false,
		"ExecStartPre=+/usr/bin/elastic-etcd apply\nExecStartPre=":            false,
		"ExecStartPre=+/usr/bin/elastic-etcd apply\nType=oneshot":             false,
		"ExecStartPre=+/bin/sh -c '/usr/bin/elastic-etcd apply --new || :'":   false,
		"ExecStartPost=+/usr/bin/elastic-etcd apply --discovery=http://a/b/c": false,
	} {
		if got := hasHook("etcd.service", [][]byte{[]byte("[Service]\n" + lines + "\n")}); got != want {
			t.Errorf("%q is a hook: %t, want %t", lines, got, want)
		}
	}
}

// unitOfLines returns a unit whose file has these lines.
func unitOfLines(t *testing.T, lines string) Unit {
	file := filepath.Join(t.TempDir(), "db.service")
	if err := os.WriteFile(file, []byte("[Service]\n"+lines+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	return Unit{Name: "db.service", File: file}
}

func TestHookAddsOnlyWhatTheUnitLacks(t *testing.T) {
	for own, added := range map[string]string{
		"Restart=no":        "Restart=on-failure",
		"RestartSec=1":      "RestartSec=5s",
		"TimeoutSec=20":     "TimeoutStartSec=10min",
		"NotifyAccess=exec": "NotifyAccess=all",
		"StartLimitBurst=2": "StartLimitIntervalSec=0",
		"ExecStartPost=-+/usr/bin/elastic-etcd promote --no-block --unit=%n": `ExecStartPost=-+/opt/bin/elastic-etcd "promote" "--no-block" "--unit=db.service" "--name=100%%"`,
	} {
		adds := func(lines string) bool {
			content, err := unitOfLines(t, lines).HookDropIn(HookOptions{Binary: "/opt/bin/elastic-etcd", Flags: []string{"--standby=true", "--name=100%"}})
			if err != nil {
				t.Fatal(err)
			}
			return slices.Contains(strings.Split(string(content), "\n"), added)
		}

		if !adds("") {
			t.Errorf("a plain unit does not get %s", added)
		}
		if adds(own) {
			t.Errorf("a unit with %s gets %s", own, added)
		}
	}
}

func TestGeneratorAddsNoSecondApply(t *testing.T) {
	for cmdline, want := range map[string]string{"quiet": HookConfigName, "elastic_etcd.dead_after=2m": WiringName} {
		root, out := t.TempDir(), t.TempDir()
		for path, text := range map[string]string{
			"/proc/cmdline":                    cmdline,
			"/etc/elastic-etcd/" + ConfigName:  "ELASTIC_ETCD_TIMEOUT=1m\n",
			"/etc/systemd/system/etcd.service": "[Service]\nExecStartPre=+/usr/bin/elastic-etcd apply\nExecStart=/usr/bin/etcd\n",
		} {
			if _, err := Write(root+path, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}

		if err := Generate(Host{Root: root, Binary: "/usr/bin/elastic-etcd"}, out); err != nil {
			t.Fatal(err)
		}

		content, _ := os.ReadFile(DropInPath(out, DefaultUnit, want))
		if !strings.Contains(string(content), "EnvironmentFile=") {
			t.Errorf("with %s, %s does not pass the configuration: %q", cmdline, want, content)
		}
		if runsApply := strings.Contains(string(content), `"apply"`); runsApply != (want == WiringName) {
			t.Errorf("with %s, %s is %q", cmdline, want, content)
		}
	}
}

// TestGeneratorTrustsAScriptOnlyIfItMust also has commands that merely resemble a hook.
func TestGeneratorTrustsAScriptOnlyIfItMust(t *testing.T) {
	root := t.TempDir()
	for path, text := range map[string]string{
		"/opt/join":                        "#!/bin/sh\nEE=/usr/bin/elastic-etcd\nexec $EE apply\n",
		"/opt/prepare":                     "#!/bin/sh\nset -e\nexec /opt/join\n",
		"/opt/loop":                        "#!/bin/sh\n/opt/loop\n",
		"/opt/other":                       "#!/bin/sh\n# elastic-etcd apply\nkubectl apply -f /etc/elastic-etcd/a\n",
		"/etc/systemd/system/join.service": "[Service]\nType=oneshot\nExecStart=/opt/join\n",
	} {
		if _, err := Write(root+path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	for line, want := range map[string]bool{
		"ExecStartPre=+/opt/join":                           true,
		"ExecStartPre=+/usr/bin/env A=b elastic-etcd apply": true,
		"ExecStartPre=+/bin/sh -c 'elastic-etcd apply'":     true,
		"[Unit]\nRequires=a.mount join.service":             true,
		"[Unit]\nAfter=join.service":                        false,
		"ExecStartPre=-/opt/join":                           false,
		"ExecStartPre=+/opt/prepare":                        true,
		"ExecStartPre=+/opt/loop":                           false,
		"ExecStartPre=+/opt/other":                          false,
	} {
		j := generatorRun{host: Host{Root: root}, unit: DefaultUnit}
		if got := j.findsHook([][]byte{[]byte("[Service]\n" + line)}); got != want {
			t.Errorf("%q is a hook: %t, want %t", line, got, want)
		}

		j.config.Vars = map[string]string{"ELASTIC_ETCD_HOSTS": "a,b"}
		if j.findsHook([][]byte{[]byte("[Service]\n" + line)}) {
			t.Errorf("%q takes the place of a whole configuration", line)
		}
	}
}

func TestFilesAddToTheOnlyHook(t *testing.T) {
	const hooked = "[Service]\nExecStartPre=+/usr/bin/elastic-etcd apply --hosts=a\nExecStart=/usr/bin/etcd\n"
	for name, c := range map[string]struct {
		units []string
		flag  string
		want  string
	}{
		"one hook":             {units: []string{"db"}, flag: "SNAPSHOT_DIR", want: "db.service"},
		"two hooks":            {units: []string{"db", "other"}, flag: "SNAPSHOT_DIR", want: DefaultUnit},
		"beside etcd.service":  {units: []string{"db", "etcd"}, flag: "SNAPSHOT_DIR", want: DefaultUnit},
		"files with a cluster": {units: []string{"db"}, flag: "HOSTS", want: DefaultUnit},
	} {
		h := Host{Root: t.TempDir()}
		for _, unit := range c.units {
			if _, err := Write(h.Root+"/etc/systemd/system/"+unit+".service", []byte(hooked), 0o644); err != nil {
				t.Fatal(err)
			}
		}

		if got, _ := h.UnitOf(Config{Vars: map[string]string{"ELASTIC_ETCD_" + c.flag: "a"}}, Cmdline{}); got != c.want {
			t.Errorf("%s: UnitOf() = %s, want %s", name, got, c.want)
		}
	}
}
