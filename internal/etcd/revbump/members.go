package revbump

import (
	"encoding/json"
	"errors"
	"strconv"
)

// Reinstate undoes the removal of a member (storage/schema/membership.go).
func (d Database) Reinstate(id uint64, peerURLs []string) error {
	value, err := json.Marshal(struct {
		ID       uint64   `json:"id"`
		PeerURLs []string `json:"peerURLs"`
	}{id, peerURLs})
	if err != nil {
		return err
	}
	tx, key := d.meta.Tx(), []byte(strconv.FormatUint(id, 16))
	members, err1 := tx.CreateBucketIfNotExists([]byte("members"))
	removed, err2 := tx.CreateBucketIfNotExists([]byte("members_removed"))
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	return errors.Join(removed.Delete(key), members.Put(key, value))
}
