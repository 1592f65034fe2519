package life

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/docs/page"
)

// shortDeadAfter is the only setting that the operator adds for the sake of the test.
const shortDeadAfter = " --dead-after 5s"

// tries runs commands as root in /root until one fails, and logs their output. The time limit allows leave to wait for Patroni.
func (l *life) tries(h *host, commands string) (string, error) {
	l.Helper()
	start := time.Now()
	const path = "PATH=/usr/local/bin:/usr/sbin:/usr/bin"
	out, err := h.Try("env", "-i", "--chdir=/root", "HOME=/root", path, "timeout", "12m", "bash", "-ec", commands)
	l.Logf("%s, for %s: %s# %s\n%s", start.Format(time.TimeOnly), time.Since(start).Round(time.Second), h.Name, commands, out)
	if err != nil {
		return out, fmt.Errorf("%s# %s: %w", h.Name, commands, errors.Unwrap(err))
	}
	return out, nil
}

// types is like tries, for commands that must succeed.
func (l *life) types(h *host, commands string) string {
	l.Helper()
	out, err := l.tries(h, commands)
	l.must(err)
	return out
}

// typesOnAll is like types, on several hosts at once.
func (l *life) typesOnAll(hosts []*host, commands string) {
	l.Helper()
	errs := make([]error, len(hosts))
	var terminals sync.WaitGroup
	for i, h := range hosts {
		terminals.Go(func() { _, errs[i] = l.tries(h, commands) })
	}

	terminals.Wait()
	l.must(errors.Join(errs...))
}

// manual returns the commands of the code block after some words of a page. pairs are old and new texts, which
// replace the values of the example.
func (l *life) manual(file, words string, pairs ...string) string {
	l.Helper()
	return strings.NewReplacer(pairs...).Replace(strings.Join(page.After(l, file, words).Commands, " && "))
}

// follow types the commands that manual returns.
func (l *life) follow(h *host, file, words string, pairs ...string) string {
	l.Helper()
	return l.types(h, l.manual(file, words, pairs...))
}

// printed returns what the group of a pattern matches in the output of a command.
func (l *life) printed(out, pattern string) string {
	l.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(out)
	if match == nil {
		l.Fatalf("the output does not match %#q:\n%s", pattern, out)
	}
	return match[1]
}

// setupLine is like manual for a block with a setup command, which it changes as docs/adopt.md says for an adopted cluster.
func (l *life) setupLine(file, words string, hosts []*host) string {
	l.Helper()
	line := l.manual(file, words, "10.0.0.1,10.0.0.2,10.0.0.3", addresses(hosts, "")+shortDeadAfter)
	if l.kind.secretOnlySigns {
		line = strings.Replace(line, "--secret-file", "--signing-secret-file", 1)
	}
	if l.kind.hasOwnCA {
		line = strings.Replace(line, " --hosts", loginFlags+" --hosts", 1)
	}
	return line
}
