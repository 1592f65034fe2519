package page

import (
	"regexp"
	"strings"
)

// memberName is an address of the pages where it names a member, and is no part of a URL.
var memberName = regexp.MustCompile(`([ "])10\.0\.0\.(\d)([ "\n])`)

// Plain returns the block with the output of a cluster that has no TLS, and whose members are named
// n1, n2 and so on. The pages show a cluster from setup, which has https and names them by address.
func (b Block) Plain() Block {
	b.Output = memberName.ReplaceAllString(strings.ReplaceAll(b.Output, "https://", "http://"), "${1}n$2$3")
	return b
}
