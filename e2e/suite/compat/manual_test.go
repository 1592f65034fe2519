package compat

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// manual is what the pages for users show.
type manual struct {
	words map[string]bool // of all pages
	keys  map[string]bool // the words in backquotes on the pages about JSON
}

var (
	wordPattern = regexp.MustCompile(`[\w-]+`)
	codeSpan    = regexp.MustCompile("`[\\w.\\[\\]]+`")
)

func readManual(t *testing.T) manual {
	t.Helper()
	m := manual{words: map[string]bool{}, keys: map[string]bool{}}
	for _, pattern := range []string{"README.md", "docs/*.md", "docs/reference/*.md"} {
		pages, _ := filepath.Glob(filepath.Join(repository, pattern))
		for _, page := range pages {
			for _, word := range wordPattern.FindAllString(read(t, "", page), -1) {
				m.words[word] = true
			}
		}
	}

	for _, page := range []string{"docs/reference/json.md", "docs/reference/discovery.md"} {
		spans := codeSpan.FindAllString(read(t, repository, page), -1)
		for _, key := range wordPattern.FindAllString(strings.Join(spans, " "), -1) {
			m.keys[key] = true
		}
	}
	return m
}

// printed lists the packages and structs whose JSON a command prints. The other structs are stored or sent between
// hosts, and their samples in testdata keep them readable.
var printed = regexp.MustCompile(`^(` +
	`(adopt|cli|conffile|config|doctor|etcdauth|explain|recovery|render|setup|snapshot|tokens|upgrade)\.\w+|` +
	`(clientcheck|maintain|restorekeys)\.Report|endpoints\.List|restart\.Result|secretrotate\.report|` +
	`snapshots\.TickResult)$`)

// undescribed matches the keys inside the objects that the manual names without describing them, and described
// matches the exceptions. Many of those keys are spelled like a key of another object.
var (
	undescribed = regexp.MustCompile(`(^|\.)(observation|policy)\.|(plans\[]|now\[]|plan)\.(member|word\[]|config)\.`)
	described   = regexp.MustCompile(`observation\.past\.|\.(policy\.name|member\.id|word\[]\.url):`)
)

// shownIn returns the names that the manual shows.
func (n names) shownIn(m manual) names {
	shown := names{}
	for group, all := range n {
		shown.add(group, filter.Drop(all, func(name string) bool { return !m.shows(group, name) })...)
	}
	return shown
}

func (m manual) shows(group, name string) bool {
	known := m.words
	switch title, isJSON := strings.CutPrefix(group, jsonKeys); {
	case isJSON:
		isOpaque := undescribed.MatchString(name) && !described.MatchString(name)
		if isOpaque || !printed.MatchString(title) {
			return false
		}
		name, _, _ = strings.Cut(name, ":")
		known = m.keys
	case strings.Contains(group, "routes"):
		return true // the manual shows them by naming their protocol, such as etcd's discovery or FleetLock
	case group == "metrics of the discovery service":
		name = strings.TrimPrefix(name, "elastic_etcd_discovery_") // the manual states the prefix once
	case strings.HasPrefix(group, "flags of "):
		name = strings.TrimSuffix(name, "=")
		return m.words[name] || m.words[name[1:]] // a flag can have one dash too
	}
	return !slices.ContainsFunc(wordPattern.FindAllString(name, -1), func(word string) bool { return !known[word] })
}
