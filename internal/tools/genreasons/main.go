// Command genreasons generates the constants and the documentation of the reason codes from
// catalogue.txt, which also describes its own format.
//
// It does not import joiner, so it also runs while a new rule lacks its constant.
package main

//go:generate go run .

import (
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strings"
)

// root is the repository, as seen from this package, where go generate and go test run.
const root = "../../.."

// The generated part of a page lies between these lines.
const (
	beginMark = "<!-- Generated from internal/tools/genreasons/catalogue.txt. Do not edit. -->\n"
	endMark   = "<!-- end -->\n"
)

func main() {
	log.SetFlags(0)
	files, err := generate()
	if err != nil {
		log.Fatal(err)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o644); err != nil {
			log.Fatal(err)
		}
	}
}

// generate returns the contents that the generated files should have, by their paths.
func generate() (map[string]string, error) {
	c, err := readCatalogue()
	if err != nil {
		return nil, err
	}

	source, err := constants(c)
	if err != nil {
		return nil, err
	}

	files := map[string]string{"joiner/reasons.go": source}
	for name, part := range map[string]string{
		"docs/reference/decision-table.md":  decisionTable(c),
		"docs/reference/troubleshooting.md": troubleshooting(c),
	} {
		if files[name], err = withPart(name, part); err != nil {
			return nil, err
		}
	}

	return files, nil
}

// withPart returns a page with its generated part replaced.
func withPart(name, part string) (string, error) {
	page, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		return "", err
	}
	before, rest, _ := strings.Cut(string(page), beginMark)
	_, after, ok := strings.Cut(rest, endMark)
	if !ok {
		return "", fmt.Errorf("%s lacks the lines %q and %q", name, beginMark, endMark)
	}
	return before + beginMark + part + "\n" + endMark + after, nil
}
