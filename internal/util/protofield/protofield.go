// Package protofield splits a protobuf message into its fields, for code that has no generated type for it.
package protofield

import "google.golang.org/protobuf/encoding/protowire"

// Field is one field of a message. Its slices refer to the message.
type Field struct {
	Number protowire.Number
	Type   protowire.Type
	Raw    []byte // the tag and the value
	Value  []byte // still encoded, so that of a string or a nested message begins with its length
}

// Cut returns the first field of a message, and the rest of the message. ok is false if the message is empty or its
// first field is malformed. The caller decides whether that is an error.
func Cut(message []byte) (f Field, rest []byte, ok bool) {
	number, kind, size := protowire.ConsumeField(message)
	if size < 0 {
		return Field{}, message, false
	}

	_, _, tagSize := protowire.ConsumeTag(message)
	return Field{Number: number, Type: kind, Raw: message[:size], Value: message[tagSize:size]}, message[size:], true
}
