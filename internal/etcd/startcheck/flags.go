package startcheck

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/headbuffer"
	"github.com/sttts/elastic-etcd/internal/util/literal"
)

// parseTimeout limits the total time of all runs of etcd. One run takes about 30 ms.
const parseTimeout = 10 * time.Second

// These patterns match the errors of Go's flag package.
var (
	unknownFlag = regexp.MustCompile(`(?m)^flag provided but not defined: -(\S+)`)
	badValue    = regexp.MustCompile(`(?m)^invalid (boolean )?value (".*") for (?:flag )?-(\S+): (.*)`)
	badNumber   = regexp.MustCompile(`^(parse error|value out of range|strconv\..*)$`) // also of a duration
	flagName    = regexp.MustCompile(`^[a-zA-Z][\w-]*$`)
)

// parseFlags asks the etcd binary which flags and values it accepts. With --version, etcd parses all flags and
// then exits. Later checks skip the settings that etcd rejects or ignores.
func (c *check) parseFlags(ctx context.Context, program string) {
	ctx, cancel := context.WithTimeout(ctx, parseTimeout)
	defer cancel()
	var flags []string
	for _, flag := range slices.Sorted(maps.Keys(c.settings)) {
		if c.text(flag) != "" && flagName.MatchString(flag) && flag != "version" {
			flags = append(flags, flag)
		}
	}

	for program != "" && len(flags) > 0 {
		rejected := c.handleParseError(c.runWithFlags(ctx, program, flags))
		i := slices.Index(flags, rejected)
		if i < 0 {
			return
		}
		flags = flags[i+1:] // etcd has accepted the flags before the rejected one
	}
}

// RejectedValues returns the likely mistakes in numbers, durations and booleans that the etcd binary rejects. It is for a
// start that must not be delayed, so unlike Check it runs etcd only if a value looks wrong, and gives it little time.
func (e Etcd) RejectedValues(ctx context.Context, program string) []Problem {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	c := &check{Etcd: e}
	c.settings = maps.Clone(e.settings)
	maps.DeleteFunc(c.settings, func(flag string, s setting) bool { return !looksWrong(flag, s.Text) })
	c.parseFlags(ctx, program)
	return c.problems
}

// unitOrSwitch matches values such as 4GB and yes.
var unitOrSwitch = regexp.MustCompile(`(?i)^(\d+(\.\d+)? ?[a-z]{1,3}|yes|no|on|off)$`)

func looksWrong(flag, text string) bool {
	if etcdconf.TakesDuration(flag) {
		_, err := time.ParseDuration(text)
		return err != nil
	}
	return flag != "auto-compaction-retention" && unitOrSwitch.MatchString(text) // Check needs no binary for the retention
}

// runWithFlags runs etcd with --version and these flags, and returns what it writes to standard error.
func (c *check) runWithFlags(ctx context.Context, program string, flags []string) string {
	args := []string{"--version"}
	for _, flag := range flags {
		args = append(args, "--"+flag+"="+c.text(flag))
	}
	stderr := headbuffer.Buffer{Limit: 1 << 20}
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = []string{}
	cmd.Stderr = &stderr
	cmd.WaitDelay = time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: boundedfile.AsNobody(program)}
	_ = cmd.Run() // any other failure says nothing about the flags
	return string(stderr.Kept)
}

// handleParseError records the flag error that etcd has printed. It returns the name of the flag, or "" if there
// is no such error.
func (c *check) handleParseError(stderr string) string {
	if m := unknownFlag.FindStringSubmatch(stderr); m != nil {
		c.unknownFlags = append(c.unknownFlags, m[1])
		if c.settings[m[1]].From == etcdconf.Flag { // etcd ignores an unknown variable or key
			c.report(m[1], Problem{Text: "is not a flag of this etcd: remove it"})
		}
		if !c.fromFile { // in a file, some keys are named differently from the flags
			delete(c.settings, m[1])
		}
		return m[1]
	}

	m := badValue.FindStringSubmatch(stderr)
	if m == nil {
		return ""
	}

	isBool := m[1] != ""
	quoted := m[2]
	flag := m[3]
	why := m[4]
	isNumber := !isBool && badNumber.MatchString(why)
	switch {
	case isBool:
		why = literal.Switch(c.text(flag), "true", "false")
	case isNumber:
		why = etcdconf.NumberAdvice(flag, c.text(flag), c.fromFile)
	}

	switch {
	case !c.fromFile:
		c.report(flag, Problem{Text: "is " + quoted + ", which etcd rejects: " + why})
		s := c.settings[flag]
		s.isValueUnknown = true
		c.settings[flag] = s
	case isBool, isNumber && !etcdconf.TakesDuration(flag): // other values have formats of their own in a file
		c.warnOfKey(flag, why)
	}

	return flag
}

// durationsInFile finds durations with a unit in a configuration file, where etcd takes only nanoseconds.
func (c *check) durationsInFile() {
	if !c.fromFile || !c.parsedByEtcd {
		return
	}
	for _, flag := range slices.Sorted(maps.Keys(c.settings)) {
		_, notNumber := strconv.ParseInt(cmp.Or(c.text(flag), "0"), 10, 64)
		if notNumber != nil && etcdconf.TakesDuration(flag) && !slices.Contains(c.unknownFlags, flag) {
			c.warnOfKey(flag, etcdconf.NumberAdvice(flag, c.text(flag), true))
		}
	}
}

// flagsWithoutKey matches numeric and boolean flags that etcd does not read from the top level of a configuration file.
var flagsWithoutKey = regexp.MustCompile(`^(discovery|raft|socket)-`)

// warnOfKey reports a value of the wrong type in a configuration file, for a key that only some releases have. It is
// uncertain, because etcd ignores unknown keys, and the binary tells only which flags it has.
func (c *check) warnOfKey(flag, advice string) {
	if !flagsWithoutKey.MatchString(flag) {
		c.report(flag, Problem{Text: fmt.Sprintf("is %q, which etcd rejects: %s", c.text(flag), advice), Uncertain: true})
	}
}
