package etcdstore

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// tokenRecord is the value of a token's key. It never changes.
type tokenRecord struct {
	size    int
	created time.Time
	nonce   string
}

func (b tokenRecord) String() string {
	return fmt.Sprintf("%d %s %s", b.size, b.created.UTC().Format(time.RFC3339), b.nonce)
}

func parseTokenRecord(s string) (b tokenRecord, err error) {
	words := strings.Split(s, " ")
	if len(words) != 3 {
		return b, fmt.Errorf("damaged token: %.80q", s)
	}
	b.nonce = words[2]
	if b.size, err = strconv.Atoi(words[0]); err != nil {
		return b, fmt.Errorf("damaged token: %w", err)
	}
	if b.created, err = time.Parse(time.RFC3339, words[1]); err != nil {
		return b, fmt.Errorf("damaged token: %w", err)
	}
	return b, nil
}

// newNonce returns a random string that is stored with a value. If the response to a write is lost,
// the writer recognizes its own value by the nonce.
func newNonce() string {
	b := make([]byte, 8)
	rand.Read(b) // never fails: crypto/rand crashes the process instead
	return hex.EncodeToString(b)
}

func withNonce(nonce, value string) string { return nonce + " " + value }

func cutNonce(s string) (nonce, value string, err error) {
	nonce, value, found := strings.Cut(s, " ")
	if !found {
		return "", "", fmt.Errorf("damaged registration: %.80q", s)
	}
	return nonce, value, nil
}
