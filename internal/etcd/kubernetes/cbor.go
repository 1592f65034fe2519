package kubernetes

import (
	"sync"

	"github.com/fxamacker/cbor/v2"
)

// cborMagic is the tag "self-described CBOR", with which kube-apiserver begins a custom resource in that encoding.
const cborMagic = "\xd9\xd9\xf7"

// maxElements exceeds the number of bytes that etcd accepts in a request by default, so no such object reaches it.
const maxElements = 2 << 20

var cborDecoder = sync.OnceValue(func() cbor.DecMode {
	mode, err := cbor.DecOptions{
		MaxNestedLevels:  10000, // as in encoding/json
		MaxArrayElements: maxElements,
		MaxMapPairs:      maxElements,
		// Kubernetes writes its strings as byte strings, and no indefinite lengths.
		ByteStringToString:  cbor.ByteStringToStringAllowed,
		FieldNameByteString: cbor.FieldNameByteStringAllowed,
		IndefLength:         cbor.IndefLengthForbidden,
		FieldNameMatching:   cbor.FieldNameMatchingCaseSensitive,
	}.DecMode()
	if err != nil {
		panic(err) // the options are constant
	}
	return mode
})

func readCBOR(value []byte) Object {
	var stored header
	if err := cborDecoder().Unmarshal(value, &stored); err != nil {
		return Object{}
	}
	return stored.object()
}
