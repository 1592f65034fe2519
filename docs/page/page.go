// Package page gives tests the code blocks of README and docs. A test runs the commands
// of a block, or compares its pasted output with a real one.
package page

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Block is a code block of a page.
type Block struct {
	Place    string // file:line
	Language string
	Text     string   // without the indentation of the fence
	Commands []string // what follows the prompts of a console block
	Output   string   // the rest of the text

	before string // the page up to the block
}

var (
	fenced = regexp.MustCompile("(?ms)^( *)```(\\w*)\n(.*?)^ *```$")

	// typed is a command with its here-document or its continuation lines.
	typed = regexp.MustCompile(`(?m)^[$#] (.*<<END\n(?s:.*?)\nEND|(?:.*\\\n)*.*)\n`)
)

// Blocks returns the blocks of a page. Its path starts at the root of the repository.
func Blocks(t testing.TB, file string) []Block {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root(t), file))
	if err != nil {
		t.Fatal(err)
	}
	return parse(file, string(text))
}

// root searches upwards for the root of the repository, because a test runs in the directory of
// its package.
func root(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "docs/page")); err == nil {
			return dir
		}
	}
	t.Fatal("the test does not run below the root of the repository")
	return ""
}

func parse(file, text string) []Block {
	var blocks []Block
	for _, at := range fenced.FindAllStringSubmatchIndex(text, -1) {
		before := text[:at[0]]
		indent := text[at[2]:at[3]]
		language := text[at[4]:at[5]]
		body := text[at[6]:at[7]]
		body = strings.ReplaceAll("\n"+body, "\n"+indent, "\n")[1:]
		place := fmt.Sprintf("%s:%d", file, strings.Count(before, "\n")+1)
		b := Block{Place: place, Language: language, Text: body, Output: body, before: before}
		if language == "console" {
			b.Output = typed.ReplaceAllString(body, "")
			for _, m := range typed.FindAllStringSubmatch(body, -1) {
				b.Commands = append(b.Commands, m[1])
			}
		}
		blocks = append(blocks, b)
	}

	return blocks
}

// After returns the first block of a page after some words.
func After(t testing.TB, file, words string) Block {
	t.Helper()
	blocks := Blocks(t, file)
	i := slices.IndexFunc(blocks, func(b Block) bool { return strings.Contains(b.before, words) })
	if i < 0 {
		t.Fatalf("%s has no code block after %q", file, words)
	}
	return blocks[i]
}

// Pasted returns the only block of a page that has an output and contains some words.
func Pasted(t testing.TB, file, words string) Block {
	t.Helper()
	blocks := slices.DeleteFunc(Blocks(t, file), func(b Block) bool { return b.Output == "" || !strings.Contains(b.Text, words) })
	if len(blocks) != 1 {
		t.Fatalf("%s has %d outputs with %q, want one", file, len(blocks), words)
	}
	return blocks[0]
}

// Script returns what a reader types: the commands of a console block, or else the whole text.
func (b Block) Script() string {
	if b.Language == "console" {
		return strings.Join(b.Commands, "\n")
	}
	return strings.TrimSpace(b.Text)
}

// memberName matches an address in the manual where it is the name of a member, rather than part of a URL.
var memberName = regexp.MustCompile(`([ "])10\.0\.0\.(\d)([ "\n])`)

// Plain converts the block to the output of a cluster without TLS, whose members are named n1, n2 and so on. The manual
// shows a cluster that was created by setup, which uses https and names the members by their addresses.
func (b Block) Plain() Block {
	b.Output = memberName.ReplaceAllString(strings.ReplaceAll(b.Output, "https://", "http://"), "${1}n$2$3")
	return b
}

// FromBucket is how each restore in the guide names its backups. A test without a bucket replaces it by a path.
const FromBucket = "--identity etcd-backup.key 's3://example-backups/etcd?region=eu-west-1'"
