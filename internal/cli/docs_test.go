package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// docPages returns the documentation by path.
func docPages(t *testing.T) map[string]string {
	t.Helper()
	files, err := filepath.Glob("../../docs/*.md")
	if err != nil || len(files) == 0 {
		t.Fatalf("no pages in docs: %v", err)
	}

	inFolders, _ := filepath.Glob("../../docs/*/*.md")
	files = slices.Concat(files, inFolders, []string{"../../CHANGELOG.md"})
	pages := map[string]string{}
	for _, file := range append(files, "../../README.md", "../../CONTRIBUTING.md", "../../SECURITY.md", "../../contrib/README.md", "../../contrib/ansible/README.md", "../../contrib/opentofu/aws/README.md") {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		pages[strings.TrimPrefix(file, "../../")] = string(text)
	}

	return pages
}

var (
	shellBlock = regexp.MustCompile("(?ms)^ *```(?:console|sh)\n(.*?)^ *```$")
	anyBlock   = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	codeSpan   = regexp.MustCompile("`([^`\n]+)`")

	// prompt precedes what the user types in a console block.
	prompt = regexp.MustCompile(`(?m)^ *[$#] `)

	// substitution matches a command substitution that is one argument, and does not call elastic-etcd.
	substitution = regexp.MustCompile(`"\$\(\w+ [^)]*\)"`)

	// called matches a call of the command in a line of shell.
	called = regexp.MustCompile(`(?:^|[\s(;])elastic-etcd( [^;&|)>#\n]*|$)`)
)

// TestDocumentedCommands: every call in README and docs uses existing flags and
// commands.
func TestDocumentedCommands(t *testing.T) {
	t.Parallel()
	tried := map[string]error{} // a cache by command line, because the pages repeat most of them
	for page, text := range docPages(t) {
		for _, call := range callsIn(text) {
			line := strings.Join(call, " ")
			err, again := tried[line]
			if !again {
				err = parses(call)
				tried[line] = err
			}
			if err != nil {
				t.Errorf("%s: elastic-etcd %s: %v", page, line, err)
			}
		}
	}

	if len(tried) < 50 {
		t.Errorf("only %d calls found in the pages", len(tried))
	}
}

// callsIn returns the arguments of each call in the shell blocks and code spans of a
// page.
func callsIn(text string) [][]string {
	var lines []string
	for _, block := range shellBlock.FindAllStringSubmatch(text, -1) {
		lines = append(lines, typed(strings.ReplaceAll(block[1], "\\\n", " "))...)
	}

	for _, span := range codeSpan.FindAllStringSubmatch(anyBlock.ReplaceAllString(text, ""), -1) {
		lines = append(lines, span[1])
	}

	var calls [][]string
	for _, line := range lines {
		for _, m := range called.FindAllStringSubmatch(substitution.ReplaceAllString(line, "1"), -1) {
			if args := words(m[1]); !slices.Contains(args, "COMMAND") {
				calls = append(calls, args)
			}
		}
	}

	return calls
}

// typed returns the lines that the user types: all of them in a block without a prompt.
func typed(block string) []string {
	lines := strings.Split(block, "\n")
	if !prompt.MatchString(block) {
		return lines
	}
	return slices.DeleteFunc(lines, func(line string) bool { return !prompt.MatchString(line) })
}

// words splits a call, without quotes and without "...".
func words(call string) []string {
	fields := strings.Fields(strings.NewReplacer(`"`, "", "'", "").Replace(call))
	return slices.DeleteFunc(fields, func(word string) bool { return word == "..." })
}

// parses runs a command line with actions that do nothing.
func parses(args []string) error {
	a := newApp(input{}, io.Discard, io.Discard)
	root := a.root()
	idle(root)
	return root.Run(context.Background(), append([]string{"elastic-etcd"}, args...))
}

// takesArguments are the commands with arguments.
var takesArguments = []string{"client check", "explain", "discovery show", "discovery gc", "discovery delete", "generator", "completion", "recover plan", "recover apply", "recover verify", "evict", "resize", "snapshot check", "snapshot get", "snapshot log", "snapshot list", "snapshot prune", "restore", "client add", "client renew", "client remove", "secret prefer", "secret drop", "config set", "config unset", "config show"}

func idle(c *cli.Command) {
	c.Action = func(_ context.Context, c *cli.Command) error {
		if c.Args().Present() && !slices.Contains(takesArguments, strings.TrimPrefix(c.FullName(), "elastic-etcd ")) {
			return fmt.Errorf("%q is no command", c.Args().First())
		}
		return nil
	}
	for _, sub := range c.Commands {
		idle(sub)
	}
}

// flagSpan matches a flag in the text.
var flagSpan = regexp.MustCompile(`^--?([a-z][a-z0-9_-]*)(?:[= ].*)?$`)

// otherFlags are the flags of other programs that the pages name.
var otherFlags = strings.Fields(`update rewrite
	auth-token auth-token-ttl auto-compaction-mode auto-tls enable-v2 force-new-cluster heartbeat-interval limit listen-client-http-urls listen-peer-urls
	peer-cert-allowed-cn peer-cert-allowed-hostname peer-client-cert-auth peer-client-cert-file peer-crl-file quota-backend-bytes
	snapshot-count ssl version
	check e etcd-servers max-surge max-unavailable rev s3-no-check-bucket`)

// TestDocumentedFlags: each flag that a page names exists.
func TestDocumentedFlags(t *testing.T) {
	known := map[string]bool{"json": true, "verbose": true} // spelling.go translates them before the parser runs
	for _, name := range otherFlags {
		known[name] = true
	}
	addFlags(known, blankApp().root())
	for page, text := range docPages(t) {
		for _, span := range codeSpan.FindAllStringSubmatch(anyBlock.ReplaceAllString(text, ""), -1) {
			if m := flagSpan.FindStringSubmatch(span[1]); m != nil && !known[m[1]] {
				t.Errorf("%s names %s, and there is no such flag", page, span[1])
			}
		}
	}
}

func addFlags(known map[string]bool, c *cli.Command) {
	for _, f := range c.Flags {
		for _, name := range f.Names() {
			known[name] = true
		}
	}
	for _, sub := range c.Commands {
		addFlags(known, sub)
	}
}

// TestDocumentedVariables: each variable that a page names exists, or is a field of the
// journal.
func TestDocumentedVariables(t *testing.T) {
	known := map[string]bool{environ.Password: true, environ.DiscoverySecret: true, "ELASTIC_ETCD_": true,
		"ELASTIC_ETCD_VERSIONS": true, "ELASTIC_ETCD_ALL_VERSIONS": true, "ELASTIC_ETCD_RECORD": true, "ELASTIC_ETCD_BENCH_DISKS": true,
		"ELASTIC_ETCD_FLAGS": true} // of the tests in e2e
	for _, field := range []string{"STEP", "REASON", "EXIT", "HINT", "HISTORY"} { // of the journal
		known["ELASTIC_ETCD_"+field] = true
	}

	for line := range strings.SplitSeq(reference(), "\n") {
		for _, name := range variableName.FindAllString(line, -1) {
			known[name] = true
		}
	}

	for page, text := range docPages(t) {
		for _, name := range variableName.FindAllString(text, -1) {
			if !known[name] {
				t.Errorf("%s names the variable %s, and there is none", page, name)
			}
		}
	}
}

var variableName = regexp.MustCompile(`\bELASTIC_ETCD_[A-Z_]*`)
