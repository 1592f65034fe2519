package revbump

import (
	"iter"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/sttts/elastic-etcd/internal/util/protofield"
)

// field is a field of a protobuf message. This package does not use etcd's generated types, because they would add
// a dependency on gRPC to the code that reads data directories, and because they lack the fields of older
// releases.
type field struct {
	number protowire.Number
	kind   protowire.Type
	value  uint64 // the value of a varint
	bytes  []byte // the value of a string or a nested message
	raw    []byte // the whole field
}

// fields returns the fields of a message, up to the first that is not valid.
func fields(message []byte) iter.Seq[field] {
	return func(yield func(field) bool) {
		for rest := message; len(rest) > 0; {
			encoded, after, ok := protofield.Cut(rest)
			if !ok {
				return
			}
			f := field{number: encoded.Number, kind: encoded.Type, raw: encoded.Raw}
			switch f.kind {
			case protowire.VarintType:
				f.value, _ = protowire.ConsumeVarint(encoded.Value)
			case protowire.BytesType:
				f.bytes, _ = protowire.ConsumeBytes(encoded.Value)
			}
			rest = after
			if !yield(f) {
				return
			}
		}
	}
}

// get returns a field of a message, or its zero value.
func get(message []byte, number protowire.Number) (found field) {
	for f := range fields(message) {
		if f.number == number {
			found = f
		}
	}
	return found
}

// rewrite applies change to each field of a message, and returns the result. An invalid remainder is copied
// unchanged.
func rewrite(message []byte, change func(*field)) []byte {
	out := make([]byte, 0, len(message))
	done := 0
	for f := range fields(message) {
		done += len(f.raw)
		change(&f)
		switch f.kind {
		case protowire.VarintType:
			out = append(out, varintField(f.number, f.value)...)
		case protowire.BytesType:
			out = protowire.AppendBytes(protowire.AppendTag(out, f.number, f.kind), f.bytes)
		default:
			out = append(out, f.raw...)
		}
	}

	return append(out, message[done:]...)
}

func varintField(field protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.VarintType), value)
}

func bytesField(field protowire.Number, b []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, field, protowire.BytesType), b)
}
