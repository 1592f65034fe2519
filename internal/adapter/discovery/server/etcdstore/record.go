package etcdstore

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// tokenRecord is the value of a token's key. It never changes.
type tokenRecord struct {
	size    int
	created time.Time
	nonce   string
}

func (r tokenRecord) String() string {
	return fmt.Sprintf("%d %s %s", r.size, r.created.UTC().Format(time.RFC3339), r.nonce)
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

// owner is the value of PREFIX/owners/TOKEN. It is separate from the token's key so that it can
// change without changing the token's index. A token that an older version created has no owner.
type owner struct {
	by     string    // the address that created the token, "" = unknown
	charge int64     // counted against the quota of that address
	secret []byte    // hash of the admin secret, nil = none
	used   time.Time // day of the last use, zero = unknown
}

// emptyField is stored in place of an empty field.
const emptyField = "-"

func (o owner) String() string {
	used := ""
	if !o.used.IsZero() {
		used = o.used.Format(time.DateOnly)
	}
	return fmt.Sprintf("%s %d %s %s", encodeField(o.by), o.charge, encodeField(hex.EncodeToString(o.secret)), encodeField(used))
}

func encodeField(s string) string {
	if s == "" {
		return emptyField
	}
	return s
}

func decodeField(s string) string {
	if s == emptyField {
		return ""
	}
	return s
}

// parseOwner parses the result of String. It ignores additional fields, which a later version may
// write.
func parseOwner(s string) (o owner, err error) {
	fields := strings.Split(s, " ")
	if len(fields) < 4 {
		return o, fmt.Errorf("damaged owner record of a token: only %d fields", len(fields))
	}

	o.by = decodeField(fields[0])
	o.charge, err = strconv.ParseInt(fields[1], 10, 64)
	if err == nil {
		o.secret, err = hex.DecodeString(decodeField(fields[2]))
	}

	if used := decodeField(fields[3]); err == nil && used != "" {
		o.used, err = time.Parse(time.DateOnly, used)
	}

	return o, wrap("damaged owner record of a token", err)
}

func ownerKey(token string) string { return root + "owners/" + token }

// put returns the operation that writes the owner of a token.
func (o owner) put(token string) clientv3.Op { return clientv3.OpPut(ownerKey(token), o.String()) }
