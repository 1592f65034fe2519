package clientcheck

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// checkSyntax returns what PyYAML's safe_load rejects in a file that our parser accepts, or nil.
func checkSyntax(file string, text []byte) *Finding {
	at := func(line int) string { return fmt.Sprintf("%s:%d", file, line) }
	if line := misplacedTab(text); line > 0 {
		return &Finding{badConfig, at(line), "Patroni accepts a tab only in quotes and comments",
			advice.Of("replace it with a space")}
	}

	var first, second yaml.Node
	documents := yaml.NewDecoder(bytes.NewReader(text))
	if err := documents.Decode(&first); err != nil {
		return notYAML(file, err)
	}

	if n := findNode(&first, hasUnknownTag); n != nil {
		return &Finding{badConfig, at(n.Line), "YAML reads a value that begins with ! as a tag",
			advice.Of("put it in quotes")}
	}

	switch err := documents.Decode(&second); {
	case errors.Is(err, io.EOF):
		return nil
	case err != nil:
		return notYAML(file, err)
	}

	return &Finding{badConfig, at(second.Line), "Patroni does not accept a second YAML document",
		advice.Of("remove the line with ---")}
}

func hasUnknownTag(n *yaml.Node) bool {
	known := []string{"!!null", "!!bool", "!!int", "!!float", "!!binary", "!!timestamp", "!!omap", "!!pairs", "!!set", "!!str", "!!seq", "!!map", "!!merge"}
	return n.Style&yaml.TaggedStyle != 0 && !slices.Contains(known, n.Tag)
}

// misplacedTab returns the line of the first tab outside of quotes, block scalars and comments, or 0. To find out where
// a tab is, it replaces the tab with a letter, and parses the text again. In those three places the letter does no
// harm. Anywhere else, it breaks the syntax or becomes part of a plain scalar.
func misplacedTab(text []byte) (line int) {
	const letter = "\uE000" // for private use
	tab := []byte("\t")
	hasLetter := func(n *yaml.Node) bool { return n.Style&^yaml.TaggedStyle == 0 && strings.Contains(n.Value, letter) }

	tabs := bytes.Count(text, tab)
	harmless := sort.Search(tabs, func(i int) bool {
		var doc yaml.Node
		err := yaml.Unmarshal(bytes.Replace(text, tab, []byte(letter), i+1), &doc)
		return err != nil || findNode(&doc, hasLetter) != nil
	})

	if harmless == tabs {
		return 0
	}

	before, _, _ := bytes.Cut(bytes.Replace(text, tab, nil, harmless), tab)
	return 1 + bytes.Count(before, []byte("\n"))
}

func findNode(n *yaml.Node, matches func(*yaml.Node) bool) *yaml.Node {
	if matches(n) {
		return n
	}
	for _, child := range n.Content {
		if found := findNode(child, matches); found != nil {
			return found
		}
	}
	return nil
}
