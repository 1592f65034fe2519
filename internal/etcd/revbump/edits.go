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
	return (a.Kind == Corrupt && e.DropCorrupt) || (a.Kind == NoSpace && e.DropNoSpace)
}

// operation returns the edit as a field of a transaction.
func (e Edit) operation() []byte {
	key := bytesField(1, []byte(e.Key))
	if e.Delete {
		return bytesField(txnSuccess, bytesField(opDelete, key))
	}
	return bytesField(txnSuccess, bytesField(opPut, slices.Concat(key, bytesField(2, []byte(e.Value)))))
}

// Editor chooses the edits of a recovery, which depend on the keys in the member's data.
type Editor interface {
	// Observe is called for each revision in the database, oldest first, and then for each write that the entries which the
	// database lacks may make. Key and value are valid only during the call.
	Observe(key, value []byte, deleted bool)
	Edits() []Edit
}

// ShowKeys passes all revisions in the database to an editor.
func (d Database) ShowKeys(to Editor) {
	keys := d.keys.Cursor()
	for revision, kv := keys.First(); revision != nil; revision, kv = keys.Next() {
		to.Observe(get(kv, 1).bytes, get(kv, 5).bytes, len(revision) > revisionSize)
	}
}

// ShowPuts passes every put in a request to an editor. The outcome of a transaction is unknown until etcd applies it, so
// both branches count, and deletions do not: the editor sees every key that may exist afterwards.
func ShowPuts(request []byte, to Editor) {
	if OnlyInDatabase(request) {
		showPuts(get(request, requestPut).bytes, get(request, requestTxn).bytes, to, 0)
	}
}

func showPuts(put, txn []byte, to Editor, depth int) {
	if put != nil {
		to.Observe(get(put, 1).bytes, get(put, 2).bytes, false)
	}
	for op := range fields(txn) {
		if op.number != txnCompare && depth < maxDepth {
			showPuts(get(op.bytes, opPut).bytes, get(op.bytes, opTxn).bytes, to, depth+1)
		}
	}
}
