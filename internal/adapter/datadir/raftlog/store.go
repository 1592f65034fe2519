package raftlog

import (
	"encoding/json"
	"errors"
	"io"
	"strconv"
)

// Store is the cluster information in a v2 store.
type Store struct {
	Version string // of the cluster, "" if it has none yet
	Members []StoredMember
	Removed []uint64
	V2      V2 // only what lies within the first maxStore bytes
}

// StoredMember is a member in a v2 store. Both attributes are JSON.
type StoredMember struct {
	ID                         uint64
	RaftAttributes, Attributes string
}

// maxStore limits the bytes read from a store. The cluster information comes before the keys. A removed
// member takes about 180 bytes of it.
const maxStore = 16 << 20

var errStore = errors.New("it is not a v2 store")

// readStore reads the cluster information of a store, which is below /0.
func readStore(r io.Reader) (Store, error) {
	d := json.NewDecoder(io.LimitReader(r, maxStore))
	for _, key := range []string{"Root", "Children", "0"} {
		if err := seekKey(d, key); err != nil {
			return Store{}, err
		}
	}
	var s Store
	if children(d, func(name string) error { return s.read(d, name) }) != nil {
		return Store{}, errStore
	}
	_ = rest(d, func(name string) error { return s.V2.read(d, name) }) // after an error, keep what was read
	return s, nil
}

// errFound ends a walk early.
var errFound = errors.New("found")

// seekKey moves the decoder to the value of key in the next object.
func seekKey(d *json.Decoder, key string) error {
	err := object(d, func(name string) error {
		if name == key {
			return errFound
		}
		return skip(d)
	})
	if errors.Is(err, errFound) {
		return nil
	}
	return errStore
}

// object calls read for each key of the next object, or of none if that is null. read
// consumes the value.
func object(d *json.Decoder, read func(key string) error) error {
	token, err := d.Token()
	if err != nil || token == nil {
		return err
	}
	if token != json.Delim('{') {
		return errStore
	}
	return rest(d, read)
}

// rest is like object, for an object whose opening brace has already been read.
func rest(d *json.Decoder, read func(key string) error) error {
	for d.More() {
		token, err := d.Token()
		if err != nil {
			return err
		}
		key, _ := token.(string)
		if err := read(key); err != nil {
			return err
		}
	}
	_, err := d.Token()
	return err
}

// children calls read for each child of the next node, which is a directory of the store.
func children(d *json.Decoder, read func(name string) error) error {
	return object(d, func(key string) error {
		if key == "Children" {
			return object(d, read)
		}
		return skip(d)
	})
}

func skip(d *json.Decoder) error { return d.Decode(new(json.RawMessage)) }

// leaf is a key of a store.
type leaf struct{ Value string }

// maxMembers limits the members of a store, without the removed ones.
const maxMembers = 1 << 12

// read reads a child of /0.
func (s *Store) read(d *json.Decoder, name string) error {
	switch name {
	case "version":
		var version leaf
		err := d.Decode(&version)
		s.Version = version.Value
		return err
	case "members":
		return children(d, func(id string) error { return s.readMember(d, id) })
	case "removed_members":
		return children(d, func(id string) error {
			s.Removed = append(s.Removed, parseID(id))
			return skip(d)
		})
	}

	return skip(d)
}

func (s *Store) readMember(d *json.Decoder, id string) error {
	var m struct {
		Children struct{ RaftAttributes, Attributes leaf }
	}
	if d.Decode(&m) != nil || len(s.Members) >= maxMembers {
		return errStore
	}
	s.Members = append(s.Members, StoredMember{parseID(id), m.Children.RaftAttributes.Value, m.Children.Attributes.Value})
	return nil
}

// parseID parses a member ID. It returns 0 if the text is invalid.
func parseID(s string) uint64 {
	id, err := strconv.ParseUint(s, 16, 64)
	if err != nil {
		return 0
	}
	return id
}
