package launch

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Each of these scripts has a single way to start etcd, which does not depend on the output of any program.
var scripts = []string{
	`exec etcd "$@"`,
	`etcd $*`,
	`ETCD_NAME=other; ETCD_HIDDEN=1; etcd`,
	`ETCD_A=1 true; ETCD_B="x y" etcd ${ETCD_UNSET:-a b} "${ETCD_NAME#n}" '$x'`,
	`set -a; . ./settings; set +a; ETCD_LATE=1; exec etcd`,
	`set -euo pipefail; set -o allexport; source "$(dirname "$0")/settings"; etcd`,
	`. ./settings; export ETCD_EXTRA; unset ETCD_NAME; etcd`,
	`export $(grep -v '^#' settings | xargs); etcd`,
	`exec env -u ETCD_NAME $(cat settings | grep ^ETCD_D) etcd`,
	`env -i PATH="$PATH" ETCD_ONLY=1 nice -n 1 etcd`,
	`(export ETCD_SUB=1); echo | export ETCD_PIPE=1; etcd`,
	`f() { local x=$1; [ "$x" = a ] || return 1; export ETCD_F=$x; }; f b || f a; etcd "$@"`,
	`while [ $# -gt 0 ]; do case $1 in --log*) o+=("$1");; *) o+=(-x);; esac; shift; done; etcd "${o[@]}"`,
	`for w; do if [[ $w =~ ^--log && ! -z $ETCD_NAME ]]; then break; fi; n="$n."; done; etcd "--n=$n"`,
	`if [ -f missing ]; then exit 1; elif ! [ -r settings ]; then exit 2; else set -- -a "b c"; fi; eval 'etcd "$@"'`,
	"cat >made <<E\nETCD_MADE=$ETCD_NAME\nE\nset -a; . ./made; etcd",
	`sh -c 'ETCD_INNER=$1 exec etcd' name value`,
	`declare -x ETCD_D=1; : "${ETCD_E:=2}"; export ETCD_E; command etcd`,
}

// TestAsBash compares the simulation with what a program named etcd receives from a real bash.
func TestAsBash(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("NOT TESTED: bash is missing")
	}

	for _, script := range scripts {
		dir := t.TempDir()
		put(t, dir, "settings", "# a comment\nETCD_NAME=\"n2\"\nETCD_DATA_DIR=/data\nETCD_EXTRA=1\n")
		put(t, dir, "wrapper", "#!/usr/bin/env bash\n"+script+"\n")
		service := Service{Command: []string{dir + "/wrapper", "a b", "--log-level=warn"}, Dir: dir, Env: map[string]string{"ETCD_NAME": "n1", "PATH": dir + ":/usr/bin:/bin"}}
		put(t, dir, "etcd", "") // stands for a binary
		starts := Simulate(service)
		if _, err := os.Stat(dir + "/made"); err == nil {
			t.Errorf("%s: reading it has written a file", script)
		}
		put(t, dir, "etcd", "#!/bin/sh\nfor arg; do echo \"<$arg>\"; done; env | grep ^ETCD_ | LC_ALL=C sort\n")
		cmd := exec.Command(service.Command[0], service.Command[1:]...)
		cmd.Dir, cmd.Env = dir, []string{"ETCD_NAME=n1", "PATH=" + service.Env["PATH"]}
		want, err := cmd.Output()
		if err != nil || len(starts) != 1 || starts[0].Uncertainty != "" || starts[0].Program != dir+"/etcd" || describe(starts[0]) != string(want) {
			t.Errorf("%s:\nread %+v\nbash (%v) gives\n%s", script, starts, err, want)
		}
	}
}

func put(t testing.TB, dir, name, content string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o755); err != nil {
		t.Fatal(err)
	}
}

func describe(s Start) string {
	var b strings.Builder
	for _, arg := range s.Args {
		fmt.Fprintf(&b, "<%s>\n", arg)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Env)) {
		if strings.HasPrefix(name, "ETCD_") {
			fmt.Fprintf(&b, "%s=%s\n", name, s.Env[name].Text)
		}
	}
	return b.String()
}

// FuzzFollow checks that the simulation returns a result for any script.
func FuzzFollow(f *testing.F) {
	for _, script := range scripts {
		f.Add(script)
	}
	f.Add(`sudo -u x docker run -itv a:/b --env-file <(env) -e A --mount src=x,dst=/y etcd sh -c 'su - x -c etcd'`)
	f.Add(`while :; do x="$x$x."; a+=("${a[@]}" .); done`)
	f.Fuzz(func(t *testing.T, script string) {
		if len(Simulate(Service{Command: []string{"sh", "-c", script}, Dir: t.TempDir()})) == 0 {
			t.Error("no start")
		}
	})
}
