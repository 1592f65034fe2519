package membercerts

import (
	"encoding/json"
	"slices"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// droppedFile is the stored format of statedir.DroppedFile, which docs/internals/trust.md specifies.
type droppedFile struct {
	Dropped secret.Dropped `json:"dropped"`
	// Prepared are the revocations of the two secrets of a rotation. They are signed in advance, because a secret is no
	// longer in the secret file by the time it is dropped.
	Prepared secret.Dropped `json:"prepared,omitempty"`
}

// readDropped returns an empty record if the file is missing or damaged. The record is then rebuilt from what the other
// members report, and from the list of dropped secrets that is stored in etcd.
func (d Dir) readDropped() (f droppedFile) {
	if d == "" {
		return f
	}
	f, _ = atomicfile.ReadJSON[droppedFile](d.Path(statedir.DroppedFile))
	// The secret that the member signs with never counts as dropped, so that a wrong record cannot lock the member out.
	signer := d.signerID()
	f.Dropped = slices.DeleteFunc(f.Dropped, func(r secret.Revocation) bool { return !secret.IsID(r.ID) || r.ID == signer })
	return f
}

func (d Dir) signerID() string {
	if cert := d.Certificate(MemberFile); cert != nil {
		return secret.IssuerOf(cert)
	}
	return ""
}

// Dropped returns the secrets that this host knows to be dropped.
func (d Dir) Dropped() secret.Dropped { return d.readDropped().Dropped }

// Revocation returns the entry for a dropped secret. It is signed if this host had that secret during a rotation.
func (d Dir) Revocation(id string) secret.Revocation {
	prepared := d.readDropped().Prepared
	if i := slices.Index(prepared.IDs(), id); i >= 0 {
		return prepared[i]
	}
	return secret.Revocation{ID: id}
}

// Secrets returns the IDs of the secrets in the CA file.
func (d Dir) Secrets() (ids []string) {
	for _, cert := range d.certificates(CAFile) {
		if id := secret.IssuerOf(cert); id != "" {
			ids = append(ids, id)
		}
	}
	return ids
}

// Ignore takes dropped secrets out of use. It does nothing if that would leave no secret.
func (h *Host) Ignore(dropped secret.Dropped) {
	if left := h.CAs.Except(dropped); len(left) > 0 {
		h.CAs, h.Dropped = left, h.Dropped.With(dropped...)
	}
}

// RetiredSecret returns the ID of the secret that the member previously signed with, and whether the next renewal stops trusting
// it. A new secret that was abandoned before the member signed with it is never returned.
func (h Host) RetiredSecret() (id string, left bool) {
	id = h.formerSecretID()
	return id, id != "" && !slices.Contains(h.Trusted(), id)
}

// RecordDropped adds h.Dropped to the record on disk, and during a rotation prepares the revocations.
// It writes nothing if the record is up to date, or if there is nothing to record.
func (h Host) RecordDropped() error {
	if len(h.Dropped) == 0 && len(h.CAs) < 2 {
		return nil
	}

	dir, err := h.Dir.open()
	if err != nil {
		return err
	}
	defer dir.close()

	f := h.Dir.readDropped()
	f.Dropped = append(secret.Dropped{}, f.Dropped.With(h.Dropped...)...)
	if len(h.CAs) > 1 {
		for _, ca := range h.CAs {
			f.Prepared = f.Prepared.With(ca.Revocation())
		}
	}

	f.Prepared = slices.DeleteFunc(f.Prepared, func(r secret.Revocation) bool { return f.Dropped.HasID(r.ID) && r.ID != h.Dir.signerID() })
	text, err := json.Marshal(f)
	if err != nil || h.Dir.has(statedir.DroppedFile, text) {
		return err
	}

	return dir.write(statedir.DroppedFile, text, 0o600)
}
