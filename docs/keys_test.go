package docs

import (
	"path/filepath"
	"regexp"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/records"
)

var keyInCode = regexp.MustCompile(`(?:"_elastic-etcd/|\b(?:ReservedPrefix|records\.Prefix) ?\+ ?")([a-z/-]+)"`)

// TestKeys: each key that the code spells out, as the public packages do, has a row in the table of records.
func TestKeys(t *testing.T) {
	for pkg, p := range listed(t) {
		for _, file := range p.GoFiles {
			for _, name := range firstGroups(keyInCode, read(t, filepath.Join(p.Dir, file))) {
				if records.Find(records.Etcd, records.Prefix+name) == nil {
					t.Errorf("%s/%s has the key %s, which needs a row in internal/rules/records/table.go", pkg, file, records.Prefix+name)
				}
			}
		}
	}
}

func firstGroups(re *regexp.Regexp, text string) (groups []string) {
	for _, match := range re.FindAllStringSubmatch(text, -1) {
		groups = append(groups, match[1])
	}
	return groups
}
