package revbump

import "slices"

// Edits are changes to restored or recovered data. etcd applies them with the recovery marker, in one transaction, before
// it serves clients.
type Edits struct {
	Keys []Edit
	// DropCorrupt and DropNoSpace clear the alarms of that kind which the old data has.
	DropCorrupt, DropNoSpace bool
}

// Edit writes a key without a lease, or deletes it.
type Edit struct {
	Key, Value string
	Delete     bool
}

// Drops reports whether an alarm of the old data is to be cleared.
func (e Edits) Drops(a Alarm) bool {
	return a.Kind == Corrupt && e.DropCorrupt || a.Kind == NoSpace && e.DropNoSpace
}

// operation returns the edit as a field of a transaction.
func (e Edit) operation() []byte {
	key := bytesField(1, []byte(e.Key))
	if e.Delete {
		return bytesField(txnSuccess, bytesField(opDelete, key))
	}
	return bytesField(txnSuccess, bytesField(opPut, slices.Concat(key, bytesField(2, []byte(e.Value)))))
}
