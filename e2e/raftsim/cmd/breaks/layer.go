package main

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

// layer is a run of go test that should fail on a break.
type layer struct {
	name, dir string
	args, env []string
	fails     *regexp.Regexp // its first group is the proof
	passed    bool           // without a break
}

var test = regexp.MustCompile(`--- FAIL: (\w+)`) // a timeout is no proof

// layers returns the layers, the fastest first.
func layers() []*layer {
	return []*layer{
		{name: "cases", dir: "../..", fails: test, args: []string{"-short", "./joiner", "./recovery"}},
		{name: "adapter", dir: "../..", fails: test, args: []string{"-short", "./etcdapi"}},
		{name: "histories", dir: ".", fails: test, args: []string{"-run=TestHistories|TestEveryFault", "."}},
		{name: "simulator", dir: "../..", fails: test, args: []string{"-short", "./joiner/simulator"}},
		{name: "enumeration", dir: "../..", fails: test, args: []string{"./joiner", "./joiner/simulator"}, env: []string{"ELASTIC_ETCD_ENUMERATE=usual"}},
	}
}

// historyOf returns the layer that plays the history of a known failure.
func historyOf(c change) *layer {
	return &layer{
		name: "histories", dir: ".", fails: regexp.MustCompile(`(.*` + regexp.QuoteMeta(c.shows) + `.*)`),
		args: []string{"-run=TestHistories", "."}, env: []string{"ELASTIC_ETCD_HISTORY=" + c.history, "ELASTIC_ETCD_TRIES=20"},
	}
}

// packageOf returns the layer of the unit tests beside the broken file.
func packageOf(c change) *layer {
	return &layer{name: "package", dir: "../..", fails: test, args: []string{"-short", "./" + path.Dir(c.file)}}
}

// find runs the tests on a break. They must pass without it, or they would find every break.
func (l *layer) find(overlay string, f *finding) error {
	if !l.passed {
		if out, err := l.test(); err != nil {
			return fmt.Errorf("the %s fail without a break: %w: %s", l.name, err, out)
		}
		l.passed = true
	}
	start := time.Now()
	out, err := l.test("-overlay=" + overlay)
	f.took += time.Since(start)
	if strings.Contains(out, "[build failed]") {
		return fmt.Errorf("it does not compile: %s", out)
	}
	if m := l.fails.FindStringSubmatch(out); err != nil && m != nil {
		f.layer, f.proof = l.name, strings.TrimSpace(m[1])
	}
	return nil
}

func (l *layer) test(flags ...string) (string, error) {
	cmd := exec.Command("go", slices.Concat([]string{"test", "-vet=off", "-failfast"}, flags, l.args)...)
	cmd.Dir, cmd.Env = l.dir, append(os.Environ(), l.env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}
