package raftlog

import (
	"encoding/binary"
	"errors"
)

var errMessage = errors.New("it is not a valid protobuf message")

// field is one field of a protobuf message: a number or bytes.
type field struct {
	number uint64
	value  uint64
	bytes  []byte
}

// nextField parses the first field of a message. Fixed-size fields get neither value nor
// bytes: etcd's log has none.
func nextField(b []byte) (f field, rest []byte, err error) {
	key, n := binary.Uvarint(b)
	if n <= 0 || key>>3 == 0 {
		return field{}, nil, errMessage
	}

	f.number = key >> 3
	b = b[n:]
	switch key & 7 {
	case 0:
		f.value, n = binary.Uvarint(b)
		if n <= 0 {
			return field{}, nil, errMessage
		}
		return f, b[n:], nil
	case 1:
		return cut(f, b, 8)
	case 2:
		size, n := binary.Uvarint(b)
		if n <= 0 || size > uint64(len(b)-n) {
			return field{}, nil, errMessage
		}
		f.bytes = b[n:][:size]
		return f, b[n+int(size):], nil
	case 5:
		return cut(f, b, 4)
	}

	return field{}, nil, errMessage
}

func cut(f field, b []byte, size int) (field, []byte, error) {
	if len(b) < size {
		return field{}, nil, errMessage
	}
	return f, b[size:], nil
}

// fields calls do for each field of a message.
func fields(b []byte, do func(field)) error {
	for len(b) > 0 {
		f, rest, err := nextField(b)
		if err != nil {
			return err
		}
		do(f)
		b = rest
	}
	return nil
}
