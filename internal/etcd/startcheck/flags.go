package startcheck

import (
	"context"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
)

// parseTimeout bounds all runs of etcd together. One takes some 30 ms.
const parseTimeout = 10 * time.Second

// The errors of Go's package flag.
var (
	unknownFlag = regexp.MustCompile(`(?m)^flag provided but not defined: -(\S+)`)
	badValue    = regexp.MustCompile(`(?m)^invalid (?:boolean )?value (".*") for (?:flag )?-(\S+): (.*)`)
	flagName    = regexp.MustCompile(`^[a-zA-Z][\w-]*$`)
)

// parseFlags lets etcd itself say which flags it has and which values they take: with --version it
// parses them all, and ends. The settings that it rejects or ignores are left out of later rules.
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
		i := slices.Index(flags, c.rejected(c.ask(ctx, program, flags)))
		if i < 0 {
			return
		}
		flags = flags[i+1:] // those before it were accepted
	}
}

// ask returns what etcd writes to standard error.
func (c *check) ask(ctx context.Context, program string, flags []string) string {
	args := []string{"--version"}
	for _, flag := range flags {
		args = append(args, "--"+flag+"="+c.text(flag))
	}
	var stderr firstBytes
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env, cmd.Stderr, cmd.WaitDelay = []string{}, &stderr, time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: boundedfile.AsNobody(program)}
	_ = cmd.Run() // any other failure says nothing about the flags
	return string(stderr)
}

// firstBytes keeps the first MiB that is written to it.
type firstBytes []byte

func (f *firstBytes) Write(p []byte) (int, error) {
	*f = append(*f, p[:min(len(p), 1<<20-len(*f))]...)
	return len(p), nil
}

// rejected handles a complaint of etcd, and returns the flag that it is about, or "".
func (c *check) rejected(stderr string) string {
	if m := unknownFlag.FindStringSubmatch(stderr); m != nil {
		c.unknown = append(c.unknown, m[1])
		if c.settings[m[1]].From == etcdconf.Flag { // etcd ignores an unknown variable or key
			c.report(m[1], Problem{Text: "is not a flag of this etcd: remove it"})
		}
		if !c.fromFile { // where some keys are not named as flags are
			delete(c.settings, m[1])
		}
		return m[1]
	}
	m := badValue.FindStringSubmatch(stderr)
	if m == nil {
		return ""
	}
	if !c.fromFile { // where values have other forms, such as durations in nanoseconds
		c.report(m[2], Problem{Text: "is " + m[1] + ", which etcd rejects: " + m[3]})
		s := c.settings[m[2]]
		s.opaque = true
		c.settings[m[2]] = s
	}
	return m[2]
}
