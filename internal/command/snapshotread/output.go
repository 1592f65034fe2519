// Package snapshotread implements snapshot get and snapshot log, which read keys and their changes from snapshots without an
// etcd.
package snapshotread

import (
	"bufio"
	"bytes"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// escaped returns printable text as it is, and anything else as a quoted string, so that no two inputs look the same.
func escaped(b []byte) string {
	text := string(b)
	isPrintable := utf8.Valid(b) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
	if isPrintable && !strings.HasPrefix(text, `"`) {
		return text
	}
	return strconv.Quote(text)
}

// textOrBinary returns b in one of two forms, because a string of JSON can hold only UTF-8.
func textOrBinary(b []byte) (text *string, binary []byte) {
	if utf8.Valid(b) {
		return new(string(b)), nil
	}
	return nil, b
}

// writeElement writes element number i of a JSON array, which may be too large for the memory. Flush reports any error.
func writeElement[T Key | Change | Gap](w *bufio.Writer, i int, element T) {
	var b bytes.Buffer
	_ = format.WriteJSON(&b, element) // these types can always be encoded
	if i > 0 {
		w.WriteString(", ")
	}
	w.Write(bytes.TrimSpace(b.Bytes()))
}
