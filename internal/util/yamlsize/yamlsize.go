// Package yamlsize guards a parser that expands the aliases of a YAML file.
package yamlsize

import (
	"bytes"
	"fmt"

	"go.yaml.in/yaml/v3"
)

// maxExpanded limits the size of a YAML file in bytes, with its aliases replaced and each value
// indented by its depth.
const maxExpanded = 4 << 20

// Check rejects a file that would grow too large when its aliases are expanded. sigs.k8s.io/yaml limits the
// number of aliases but not their size, and it cannot parse a file without expanding them.
func Check(text []byte) error {
	var root yaml.Node
	if err := yaml.Unmarshal(text, &root); err != nil {
		if bytes.ContainsRune(text, '&') && bytes.ContainsRune(text, '*') {
			return err
		}
		return nil // the file has no aliases, so the caller's parser can safely report the error
	}
	if roomAfter(&root, 0, maxExpanded) < 0 {
		return fmt.Errorf("its aliases (*name) or its nesting expand it to more than %d MiB", maxExpanded>>20)
	}
	return nil
}

// roomAfter subtracts the size of a node from room, and stops counting once the result is negative. This also
// stops the recursion for an alias that contains itself.
func roomAfter(n *yaml.Node, depth, room int) int {
	if n.Alias != nil {
		n = n.Alias
	}
	room -= len(n.Value) + depth
	for _, child := range n.Content {
		if room < 0 {
			break
		}
		room = roomAfter(child, depth+1, room)
	}
	return room
}
