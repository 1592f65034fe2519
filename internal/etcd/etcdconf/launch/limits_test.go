package launch

import (
	"errors"
	"os"
	"runtime"
	"strings"
	"testing"
)

// TestScriptsThatGrow covers scripts that would need gigabytes of memory, or never finish, without the limits.
func TestScriptsThatGrow(t *testing.T) {
	times := strings.Repeat
	long := "a=xy;" + times("a=$a$a;", 15)
	for name, script := range map[string]string{
		"many copies":         long + "b=" + times("$a", 50_000),
		"many words":          long + "echo " + times("$a$a ", 50_000),
		"many fields":         "a='x ';" + times("a=$a$a;", 15) + "echo " + times("$a", 1000),
		"arguments":           "set -- x;" + times(`set -- "$1$1";`, 40),
		"an array":            "a=(x);" + times(`a=("${a[0]}${a[0]}");`, 40),
		"a directory":         times("cd $PWD/x$PWD;", 40),
		"a replacement":       long + "b=${a//?/$a}",
		"nested replacements": "a=0123456789; b=" + times("${a//?/", 12) + "x" + times("}", 12),
		"a pattern":           long + "case $a in *${a//x/?}z) ;; esac; [[ $a =~ .*$a. ]]",
		"braces":              "echo " + times("{a,b}", 40),
		"a glob":              "echo " + times("*/../", 40) + "*",
		"a file that doubles": "echo x >f;" + times("cat f f f f >g; cat g g g g >f;", 20),
		"a file, many times":  "cat " + times("wrapper ", 999) + "\n#" + times("x", 900_000),
		"sources itself":      `. "$0";` + times(":;", 100_000),
		"calls itself":        "f() { f; f; }; f",
		"nested commands":     times("$(", 500_000),
		"nested arithmetic":   "$((" + times("(", 900_000),
	} {
		dir := t.TempDir()
		if err := errors.Join(os.Mkdir(dir+"/a", 0o700), os.Mkdir(dir+"/b", 0o700)); err != nil {
			t.Fatal(err)
		}
		put(t, dir, "wrapper", "#!/bin/bash\n"+script+"\n")
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		starts := Simulate(Service{Command: []string{dir + "/wrapper"}, Dir: dir})
		runtime.ReadMemStats(&after)
		if used := (after.TotalAlloc + after.StackSys - before.TotalAlloc) >> 20; used > 500 || !starts[0].Opaque {
			t.Errorf("%s: %d MiB, %.200v", name, used, starts)
		}
	}
}
