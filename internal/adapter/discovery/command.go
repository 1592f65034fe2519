package discovery

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/headbuffer"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	commandTimeout = 10 * time.Second
	// commandInterval is the minimum time between two runs. It limits the load on whatever the
	// command queries, such as a cloud's API.
	commandInterval = 10 * time.Second
	maxOutput       = 64 << 10
	maxStderr       = 4 << 10
	maxAddresses    = 256
	commandSource   = "-discovery-command"
)

// Command is a discovery source that runs an external program, which prints addresses at which
// members may be running.
type Command struct {
	words  []string
	scheme string
	grace  time.Duration // how long to wait for child processes that keep its output open

	mu   sync.Mutex // guards the fields below
	last joiner.Hint
	next time.Time // the earliest time for the next run
}

// NewCommand parses a command line, but does not run it. The parameter scheme is the default for
// addresses that the command prints without one.
func NewCommand(line, scheme string) (*Command, error) {
	words, err := splitWords(line)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", quote(line), err)
	case len(words) == 0:
		return nil, errors.New("the command is empty")
	}
	return &Command{words: words, scheme: scheme, grace: time.Second}, nil
}

// Hint runs the command, or returns the previous result if the last run was less than ten seconds
// ago. If the command fails, the Error field of the result says why.
func (c *Command) Hint(ctx context.Context) joiner.Hint {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Now().Before(c.next) {
		return c.last
	}

	c.last = joiner.Hint{Source: commandSource}
	out, stderr, err := c.run(ctx)
	if err == nil {
		c.last.PeerURLs, err = peerAddresses(out, c.scheme)
	}

	if err == nil && len(c.last.PeerURLs) == 0 {
		err = fmt.Errorf("%s printed no addresses%s", quote(c.words[0]), stderr)
	}

	if err != nil {
		c.last.Error = err.Error()
	}

	c.next = time.Now().Add(commandInterval)
	return c.last
}

// run runs the command, and returns its standard output and the last lines of its standard error.
func (c *Command) run(ctx context.Context) (output, stderr string, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(commandTimeout, func() { cancel(fmt.Errorf("it did not exit within %s", commandTimeout)) })
	defer timer.Stop()
	out := &headbuffer.Buffer{Limit: maxOutput, OnOverflow: func() { cancel(fmt.Errorf("its output has more than %d bytes", maxOutput)) }}
	errs := &tailBuffer{limit: maxStderr}
	cmd := exec.CommandContext(ctx, c.words[0], c.words[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.Env = out, errs, commandEnv(os.Environ())
	cmd.WaitDelay = c.grace
	isolate(cmd)
	err = cmd.Run()
	killGroup(cmd)
	if errors.Is(err, exec.ErrWaitDelay) { // the command succeeded, but left a process behind
		err = nil
	}

	switch cause := context.Cause(ctx); {
	case errors.Is(cause, context.DeadlineExceeded):
		err = errors.New("it did not exit in time")
	case cause != nil:
		err = cause
	}

	if err != nil {
		err = fmt.Errorf("%s: %s%s", quote(c.words[0]), sanitize(err), errs.lastLines())
	}

	return string(out.Kept), errs.lastLines(), err
}

// inheritedVariables are the environment variables that the command inherits, in addition to LC_*.
// All others are withheld, because they may contain passwords.
var inheritedVariables = []string{
	"PATH", "HOME", "LANG", "TZ",
	"HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY", "http_proxy", "https_proxy", "all_proxy", "no_proxy",
}

// commandEnv returns the environment for a command.
func commandEnv(environ []string) []string {
	kept := []string{} // must not be nil, or os/exec would pass the whole environment
	for _, kv := range environ {
		name, _, _ := strings.Cut(kv, "=")
		if slices.Contains(inheritedVariables, name) || strings.HasPrefix(name, "LC_") {
			kept = append(kept, kv)
		}
	}
	return kept
}

// tailBuffer is a writer that keeps the last limit bytes, because most programs print the reason
// for a failure last.
type tailBuffer struct {
	kept      []byte
	limit     int
	truncated bool
}

func (t *tailBuffer) Write(p []byte) (int, error) {
	t.kept = append(t.kept, p...)
	if more := len(t.kept) - t.limit; more > 0 {
		t.kept = slices.Delete(t.kept, 0, more)
		t.truncated = true
	}
	return len(p), nil
}

// lastLines returns the last few lines, formatted as a suffix for an error message. If the
// beginning was truncated, it drops the first word, which could be the remainder of a URL with a
// password.
func (t *tailBuffer) lastLines() string {
	const lines = 3
	text := string(t.kept)
	if t.truncated {
		text = text[max(0, strings.IndexAny(text+"\n", " \t\r\n")):]
	}

	var quoted []string
	for line := range strings.SplitSeq(text, "\n") {
		if line = strings.TrimSpace(line); line != "" {
			quoted = append(quoted, quote(line))
		}
	}

	if len(quoted) == 0 {
		return ""
	}

	return ": " + strings.Join(quoted[max(0, len(quoted)-lines):], " ")
}

// peerAddresses parses a list of addresses, host:port pairs or URLs, separated by white space. It
// returns the peer URLs of the valid words, and an error for the first invalid one.
func peerAddresses(text, scheme string) (urls []string, err error) {
	words := strings.Fields(text)
	if len(words) > maxAddresses {
		return nil, fmt.Errorf("its output has %d addresses (at most %d)", len(words), maxAddresses)
	}

	for _, word := range words {
		u, bad := peerAddress(word, scheme)
		if bad != nil && err == nil {
			err = fmt.Errorf("its output has %s, which is not an address", quote(joiner.ShownURL(word)))
		}
		if bad == nil {
			urls = append(urls, u)
		}
	}

	return urls, err
}

// peerAddress converts one word to a peer URL. The port defaults to etcd's peer port.
func peerAddress(word, scheme string) (string, error) {
	const peerPort = "2380"
	if !strings.Contains(word, "://") {
		if ip, err := netip.ParseAddr(strings.Trim(word, "[]")); err == nil {
			word = net.JoinHostPort(ip.String(), peerPort)
		}
		word = scheme + "://" + word
	}

	u, err := url.Parse(word)
	if err != nil {
		return "", err
	}

	if strings.HasSuffix(u.Host, ":") {
		return "", errors.New("no port")
	}

	if u.Port() == "" {
		u.Host = net.JoinHostPort(u.Hostname(), peerPort)
	}

	if !isHost(u.Hostname()) {
		return "", errors.New("no host")
	}

	list, err := joiner.PeerURLs([]string{strings.TrimSuffix(u.String(), "/")})
	if err != nil {
		return "", err
	}

	return list[0], nil
}

func isHost(s string) bool {
	_, err := netip.ParseAddr(s)
	return err == nil || domainName.MatchString(s)
}

// shellOnly lists the characters that have a special meaning to a shell outside of quotes. Inside
// double quotes, only the last two are special.
const shellOnly = ";&|<>()`$"

// splitWords splits a command line into words like a POSIX shell: at white space, honouring
// backslashes, single quotes and double quotes. Any other shell syntax is an error, because without
// a shell the command would not do what the user intended.
func splitWords(line string) ([]string, error) {
	var w splitter
	for _, r := range line {
		if err := w.next(r); err != nil {
			return nil, err
		}
	}
	if w.quote != 0 || w.escaped {
		return nil, errors.New("it has an unterminated quote, or ends with a backslash")
	}
	w.end()
	return w.words, nil
}

type splitter struct {
	words   []string
	word    strings.Builder
	inWord  bool
	quote   rune // the open quote, ' or "
	escaped bool
}

func (s *splitter) next(r rune) error {
	switch {
	case s.escaped && r == '\n': // line continuation
		s.escaped = false
	case s.escaped:
		if s.quote == '"' && !strings.ContainsRune("\"\\$`", r) {
			s.word.WriteRune('\\') // in double quotes, a backslash before any other character is literal
		}
		s.escaped = false
		s.add(r)
	case r == '\\' && s.quote != '\'':
		s.escaped = true
	case r == s.quote:
		s.quote = 0
	case s.quote == '\'':
		s.add(r)
	case s.quote == '"' && strings.ContainsRune("`$", r), s.quote == 0 && strings.ContainsRune(shellOnly, r):
		return fmt.Errorf("%q needs a shell, and the command runs without one: quote it with '...', or use a script", r)
	case s.quote == '"':
		s.add(r)
	case r == '\'' || r == '"':
		s.quote = r
		s.inWord = true
	case strings.ContainsRune(" \t\n", r):
		s.end()
	default:
		s.add(r)
	}

	return nil
}

func (s *splitter) add(r rune) {
	s.inWord = true
	s.word.WriteRune(r)
}

func (s *splitter) end() {
	if s.inWord {
		s.words = append(s.words, s.word.String())
	}
	s.word.Reset()
	s.inWord = false
}
