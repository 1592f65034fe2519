package remoterestore

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/json"
	"errors"

	"github.com/sttts/elastic-etcd/internal/rules/records"
)

// MaxReportSize limits a stored Report, in bytes.
const MaxReportSize = 4 << 20

// Report is what a host tells the operator about the data that it has restored. It writes the report before etcd starts.
//
// The report is not a part of the Request, because any host may end that, and drops the fields that it does not
// know. It is encrypted, because it names keys and users, which a reader of the bucket must not learn.
type Report struct {
	Notes  []Note   `json:"notes,omitempty"`
	Alarms []string `json:"alarms,omitempty"` // those with which the cluster starts
}

// Note is a line of the host's log.
type Note struct {
	Text      string `json:"text"`
	IsWarning bool   `json:"warning,omitempty"`
}

// ReportName returns the object of the report on the request with this nonce, below the URL of the token.
func ReportName(nonce string) string { return records.RestoreReport.Name + "/" + nonce + ".json" }

// EncryptReport returns the stored form of a report, which maps the ID of each secret to a ciphertext.
func (c Codec) EncryptReport(nonce string, r Report) ([]byte, error) {
	plain, _ := json.Marshal(r) // cannot fail: it has only strings and booleans
	encrypted := map[string][]byte{}
	for id, key := range c.Keys {
		aead, err := reportCipher(key, nonce)
		if err != nil {
			return nil, err
		}
		encrypted[id] = aead.Seal(nil, nil, plain, nil)
	}
	return json.Marshal(encrypted)
}

// Report decrypts the report on the request with this nonce. One of the writer's secrets is enough.
func (c Codec) Report(nonce string, stored []byte) (r Report, err error) {
	var encrypted map[string][]byte
	if json.Unmarshal(stored, &encrypted) != nil {
		return r, errors.New("it was not written by elastic-etcd")
	}

	for id, key := range c.Keys {
		aead, err := reportCipher(key, nonce)
		if err != nil {
			return r, err
		}
		if plain, err := aead.Open(nil, nil, encrypted[id], nil); err == nil {
			err = json.Unmarshal(plain, &r)
			return r, err
		}
	}

	return r, errors.New("it is damaged, or was written with another secret or for another request")
}

func reportCipher(signingKey []byte, nonce string) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, signingKey, nil, "elastic-etcd 1 restore-report "+nonce, 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
