package rollout

import (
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

// Keys are the keys of a host's secrets, by the ID of the secret.
type Keys map[string][]byte

// IDs returns the IDs in their alphabetical order.
func (k Keys) IDs() []string { return slices.Sorted(maps.Keys(k)) }

// Kind says what a sealed value is. It is signed too, so that one kind cannot pass for another.
type Kind string

// The kinds of sealed values.
const (
	KindOrder      Kind = "order"
	KindReport     Kind = "report"
	KindUnfinished Kind = "unfinished"
	KindSize       Kind = "size"
)

// maxSealed bounds a value, which whoever may write its key can forge.
const maxSealed = 16 << 10 // bytes

// envelope is the stored format, which docs/trust.md specifies.
type envelope struct {
	Payload    string            `json:"payload"`
	Signatures map[string]string `json:"signatures"`
}

// Seal signs a payload, which must be UTF-8 text, with each of the keys.
func Seal(keys Keys, kind Kind, payload []byte) []byte {
	e := envelope{Payload: string(payload), Signatures: map[string]string{}}
	for id, key := range keys {
		e.Signatures[id] = signature(key, kind, e.Payload)
	}
	sealed, _ := json.Marshal(e) // cannot fail: it has only strings
	return sealed
}

func signature(key []byte, kind Kind, payload string) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(string(kind) + " " + payload))
	return hex.EncodeToString(mac.Sum(nil))
}

// Open returns the payload if it has a good signature for every one of the keys. One is not enough:
// during a rotation, whoever has stolen the old secret could order the hosts to drop the new one.
func Open(keys Keys, kind Kind, sealed []byte) (payload []byte, err error) {
	e, err := parseEnvelope(sealed)
	if err != nil {
		return nil, err
	}
	if len(keys) == 0 {
		return nil, errors.New("it cannot be verified without the cluster's secret")
	}
	for _, id := range keys.IDs() {
		if !hmac.Equal([]byte(e.Signatures[id]), []byte(signature(keys[id], kind, e.Payload))) {
			signers := slices.DeleteFunc(slices.Sorted(maps.Keys(e.Signatures)), func(id string) bool { return !isSecretID(id) })
			return nil, &SignatureError{Lacks: id, Signers: signers}
		}
	}
	return []byte(e.Payload), nil
}

func parseEnvelope(sealed []byte) (e envelope, err error) {
	if len(sealed) > maxSealed || json.Unmarshal(sealed, &e) != nil || e.Payload == "" {
		return envelope{}, errors.New("it was not written by elastic-etcd")
	}
	return e, nil
}

// SignatureError means that a value has no good signature for one of the keys.
type SignatureError struct {
	Lacks   string   // the ID of that key's secret
	Signers []string // the secrets that the value names; nothing proves that they have signed it
}

func (e *SignatureError) Error() string {
	switch {
	case slices.Contains(e.Signers, e.Lacks):
		return fmt.Sprintf("its signature for the secret %s is wrong", e.Lacks)
	case len(e.Signers) == 0:
		return fmt.Sprintf("it is not signed with the secret %s", e.Lacks)
	}
	return fmt.Sprintf("it is not signed with the secret %s, but only with %s", e.Lacks, strings.Join(e.Signers, " and "))
}

func isSecretID(text string) bool {
	return len(text) == 8 && strings.Trim(text, "0123456789abcdef") == ""
}

// sealJSON seals a struct of this package.
func sealJSON[T Order | Report | Unfinished](keys Keys, kind Kind, value T) []byte {
	payload, _ := json.Marshal(value) // cannot fail: it has only strings, numbers and a time of the clock
	return Seal(keys, kind, payload)
}

// openJSON returns what a value claims, even with the error that it is not signed.
func openJSON[T Order | Report | Unfinished](keys Keys, kind Kind, sealed []byte) (value T, err error) {
	e, err := parseEnvelope(sealed)
	if err != nil {
		return value, err
	}
	malformed := json.Unmarshal([]byte(e.Payload), &value)
	if _, err := Open(keys, kind, sealed); err != nil {
		return value, err
	}
	return value, malformed
}
