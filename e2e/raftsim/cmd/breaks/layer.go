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

// layer is a set of tests that one call of "go test" runs. It detects a break by failing.
type layer struct {
	name, dir string
	args, env []string
	fails     *regexp.Regexp // matches the output of a failure; the first group becomes finding.proof
	passed    bool           // the tests have passed without any break
}

var failedTest = regexp.MustCompile(`--- FAIL: (\w+)`) // does not match a timeout, which is no evidence that the break was detected

// layers returns the layers, the fastest first.
func layers() []*layer {
	return []*layer{
		{name: "cases", dir: "../..", fails: failedTest, args: []string{"-short", "./joiner", "./internal/rules/recovery"}},
		{name: "adapter", dir: "../..", fails: failedTest, args: []string{"-short", "./internal/adapter/etcdapi"}},
		{name: "histories", dir: ".", fails: failedTest, args: []string{"-run=TestHistories|TestEveryFault", "."}},
		{name: "simulator", dir: "../..", fails: failedTest, args: []string{"-short", "./internal/testenv/simulator"}},
		{name: "enumeration", dir: "../..", fails: failedTest, args: []string{"./joiner", "./internal/testenv/simulator"}, env: []string{"ELASTIC_ETCD_ENUMERATE=usual"}},
	}
}

// historyOf returns the layer that runs the history which belongs to a break.
func historyOf(c change) *layer {
	return &layer{
		name:  "histories",
		dir:   ".",
		fails: regexp.MustCompile(`(.*` + regexp.QuoteMeta(c.shows) + `.*)`),
		args:  []string{"-run=TestHistories", "."},
		env:   []string{"ELASTIC_ETCD_HISTORY=" + c.history, "ELASTIC_ETCD_TRIES=20"},
	}
}

// packageOf returns the layer of the unit tests in the package of the mutated file.
func packageOf(c change) *layer {
	return &layer{name: "package", dir: "../..", fails: failedTest, args: []string{"-short", "./" + path.Dir(c.file)}}
}

// find runs the tests with a break, and records in f whether they detect it. It first makes sure that they pass
// without the break, because otherwise they would seem to detect every break.
func (l *layer) find(overlay string, f *finding) error {
	if !l.passed {
		if out, err := l.test(); err != nil {
			return fmt.Errorf("the tests of layer %s fail even without a break: %w: %s", l.name, err, out)
		}
		l.passed = true
	}

	start := time.Now()
	out, err := l.test("-overlay=" + overlay)
	f.took += time.Since(start)
	if strings.Contains(out, "[build failed]") {
		return fmt.Errorf("the mutated source does not compile: %s", out)
	}

	if m := l.fails.FindStringSubmatch(out); err != nil && m != nil {
		f.layer = l.name
		f.proof = strings.TrimSpace(m[1])
	}

	return nil
}

func (l *layer) test(flags ...string) (string, error) {
	cmd := exec.Command("go", slices.Concat([]string{"test", "-vet=off", "-failfast"}, flags, l.args)...)
	cmd.Dir, cmd.Env = l.dir, append(os.Environ(), l.env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}
