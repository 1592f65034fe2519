package clusterconf

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/fips140"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// Credentials are the keys for a bucket. The cluster never holds the operator's file, because a profile can name a program.
type Credentials struct{ AccessKeyID, SecretAccessKey string }

// nonceSize is the standard size for GCM.
const nonceSize = 12

var accessKey = lazyregexp.New(`^[!-~]{1,256}$`)

// Check returns an error unless each key is a single word.
func (c Credentials) Check() error {
	if !accessKey().MatchString(c.AccessKeyID) || !accessKey().MatchString(c.SecretAccessKey) {
		return errors.New("aws_access_key_id and aws_secret_access_key must each be one word of ASCII characters")
	}
	return nil
}

// File returns the keys in the format of ~/.aws/credentials.
func (c Credentials) File() string {
	return fmt.Sprintf("[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n", c.AccessKeyID, c.SecretAccessKey)
}

// EncryptCredentials returns the value of BucketCredentials: for each secret, its ID and the AES-GCM ciphertext. The nonce is
// derived from the plain text, so all hosts compute the same value, and setting the same keys again is no change.
func EncryptCredentials(keys signed.Keys, c Credentials) string {
	plain := c.AccessKeyID + " " + c.SecretAccessKey
	var parts []string
	for _, id := range keys.IDs() {
		aead := cipherOf(keys[id])
		nonce := derive(keys[id], "credentials-nonce "+plain)[:nonceSize]
		parts = append(parts, id+":"+hex.EncodeToString(nonce)+hex.EncodeToString(aead.Seal(nil, nonce, []byte(plain), nil)))
	}
	return strings.Join(parts, ",")
}

// DecryptCredentials is the inverse of EncryptCredentials. It needs one of the secrets.
func DecryptCredentials(keys signed.Keys, value string) (Credentials, error) {
	for part := range strings.SplitSeq(value, ",") {
		id, encoded, _ := strings.Cut(part, ":")
		sealed, err := hex.DecodeString(encoded)
		isWellFormed := err == nil && len(sealed) >= nonceSize
		if keys[id] == nil || !isWellFormed {
			continue
		}

		if plain, err := cipherOf(keys[id]).Open(nil, sealed[:nonceSize], sealed[nonceSize:], nil); err == nil {
			var c Credentials
			c.AccessKeyID, c.SecretAccessKey, _ = strings.Cut(string(plain), " ")
			return c, c.Check()
		}
	}

	return Credentials{}, errors.New("the keys for the bucket are not encrypted with any of this host's secrets")
}

// derive begins each purpose with a word that is no signed.Kind, so that its result is never published as a signature.
func derive(key []byte, purpose string) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(purpose))
	return mac.Sum(nil)
}

func cipherOf(key []byte) cipher.AEAD {
	block, _ := aes.NewCipher(derive(key, "credentials-key")) // cannot fail: the key has 32 bytes

	// The stored format has a derived nonce, and GODEBUG=fips140=only permits only random ones.
	var aead cipher.AEAD
	fips140.WithoutEnforcement(func() { aead, _ = cipher.NewGCM(block) }) // cannot fail for AES
	return aead
}
