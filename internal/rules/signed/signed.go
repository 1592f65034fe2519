// Package signed signs and verifies the values that hosts exchange through etcd or a bucket, with keys that are derived
// from the cluster's secrets.
//
// A secret is shared by all hosts, so a signature is an HMAC, which proves only that the writer has that secret. A host
// usually has one secret. While a rotation replaces it, the host has both the old and the new one.
package signed

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Keys maps the ID of each of a host's secrets to the signing key that is derived from it.
type Keys map[string][]byte

// IDs returns the IDs of the secrets, sorted.
func (k Keys) IDs() []string { return slices.Sorted(maps.Keys(k)) }

// Kind is the type of a signed value. The signature covers it, so that a value of one kind cannot be passed off as
// another.
type Kind string

// maxSigned limits the size of a stored value, because anyone with write access to its key can forge it.
const maxSigned = 16 << 10 // bytes

var errMalformed = errors.New("it was not written by elastic-etcd")

// ErrNoSecret is the error of a host that has no keys.
var ErrNoSecret = errors.New("it cannot be verified without the cluster's secret")

// envelope is the stored format, which docs/internals/trust.md specifies.
type envelope struct {
	Payload    string            `json:"payload"`
	Signatures map[string]string `json:"signatures"`
}

// Sign signs a payload, which must be UTF-8 text, with each of the keys. It does not encrypt it.
func Sign(keys Keys, kind Kind, payload []byte) []byte {
	e := envelope{Payload: string(payload), Signatures: map[string]string{}}
	for id, key := range keys {
		e.Signatures[id] = signature(key, kind, e.Payload)
	}
	stored, _ := json.Marshal(e) // cannot fail: it has only strings
	return stored
}

func signature(key []byte, kind Kind, payload string) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(string(kind) + " " + payload))
	return hex.EncodeToString(mac.Sum(nil))
}

// Verify returns the payload if it has a valid signature for every one of the keys. One signature is not enough:
// during a rotation, someone who has stolen the old secret could otherwise tell the hosts to drop the new one.
func Verify(keys Keys, kind Kind, stored []byte) (payload []byte, err error) {
	e, err := parseEnvelope(stored)
	if err != nil {
		return nil, err
	}

	if len(keys) == 0 {
		return nil, ErrNoSecret
	}

	for _, id := range keys.IDs() {
		if !hmac.Equal([]byte(e.Signatures[id]), []byte(signature(keys[id], kind, e.Payload))) {
			signers := slices.DeleteFunc(slices.Sorted(maps.Keys(e.Signatures)), func(id string) bool { return !IsSecretID(id) })
			return nil, &SignatureError{MissingSecret: id, Signers: signers}
		}
	}

	return []byte(e.Payload), nil
}

func parseEnvelope(stored []byte) (e envelope, err error) {
	if len(stored) > maxSigned || json.Unmarshal(stored, &e) != nil || e.Payload == "" {
		return envelope{}, errMalformed
	}
	return e, nil
}

// ReadUnsignedJSON returns a value that a host without keys has written. It rejects one that has a signature.
func ReadUnsignedJSON[T any](stored []byte) (value T, _ error) {
	e, err := parseEnvelope(stored)
	if err != nil || len(e.Signatures) > 0 {
		return value, cmp.Or(err, ErrNoSecret)
	}
	err = json.Unmarshal([]byte(e.Payload), &value)
	return value, err
}

// SignatureError means that a value has no valid signature for one of the keys.
type SignatureError struct {
	MissingSecret string   // the ID of that key's secret
	Signers       []string // the secrets that the value claims to be signed with; unverified
}

func (e *SignatureError) Error() string {
	switch {
	case slices.Contains(e.Signers, e.MissingSecret):
		return fmt.Sprintf("its signature for the secret %s is wrong", e.MissingSecret)
	case len(e.Signers) == 0:
		return fmt.Sprintf("it is not signed with the secret %s", e.MissingSecret)
	}
	return fmt.Sprintf("it is not signed with the secret %s, but only with %s", e.MissingSecret, strings.Join(e.Signers, " and "))
}

// IsSecretID reports whether a text has the form of the ID of a secret.
func IsSecretID(text string) bool {
	return len(text) == 8 && strings.Trim(text, "0123456789abcdef") == ""
}

// SignJSON encodes a value as JSON, and signs it. T must be a type that always encodes.
func SignJSON[T any](keys Keys, kind Kind, value T) []byte {
	payload, _ := json.Marshal(value) // cannot fail: the stored formats have only strings, numbers and recent times
	return Sign(keys, kind, payload)
}

// VerifyJSON decodes a value, and returns an error unless it has a valid signature for at least one of the keys. That
// suits values that must stay valid at every stage of a rotation.
//
// With the error, it returns what the value claims, which is unverified, or the zero value if it cannot be decoded.
func VerifyJSON[T any](keys Keys, kind Kind, stored []byte) (T, error) {
	var value, zero T
	e, err := parseEnvelope(stored)
	if err != nil || json.Unmarshal([]byte(e.Payload), &value) != nil {
		return zero, errMalformed
	}
	err = ErrNoSecret
	for _, id := range keys.IDs() {
		if _, err = Verify(Keys{id: keys[id]}, kind, stored); err == nil {
			break
		}
	}
	return value, err
}

// VerifyJSONWithAll is like VerifyJSON, but needs a signature for every key, as Verify does.
func VerifyJSONWithAll[T any](keys Keys, kind Kind, stored []byte) (T, error) {
	value, malformed := VerifyJSON[T](keys, kind, stored)
	_, err := Verify(keys, kind, stored)
	return value, cmp.Or(err, malformed)
}
