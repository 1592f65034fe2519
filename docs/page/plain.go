package page

import (
	"regexp"
	"strings"
)

// memberName matches an address in the manual where it is the name of a member, rather than part of a URL.
var memberName = regexp.MustCompile(`([ "])10\.0\.0\.(\d)([ "\n])`)

// Plain converts the block to the output of a cluster without TLS, whose members are named n1, n2 and so on. The manual
// shows a cluster that was created by setup, which uses https and names the members by their addresses.
func (b Block) Plain() Block {
	b.Output = memberName.ReplaceAllString(strings.ReplaceAll(b.Output, "https://", "http://"), "${1}n$2$3")
	return b
}
