package secret

import (
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// IsID reports whether a text has the form of a secret's ID.
func IsID(text string) bool { return len(text) == 8 && strings.Trim(text, "0123456789abcdef") == "" }

// ByID returns the CA of a secret, nil if it is none of these.
func (cas CAs) ByID(id string) *CA {
	if i := slices.IndexFunc(cas, func(ca *CA) bool { return ca.ID == id }); i >= 0 {
		return cas[i]
	}
	return nil
}

// IDs returns the IDs in the order of the file.
func (cas CAs) IDs() (ids []string) {
	for _, ca := range cas {
		ids = append(ids, ca.ID)
	}
	return ids
}

// formerPrefix is the prefix of a certificate's organizational unit (OU) that names the member's previous secret.
const formerPrefix = "after "

// After records in the certificate which secret the member signed with before. This is the only way to find out which
// of two secrets is the new one.
func (s Subject) After(id string) Subject {
	if id != "" {
		s.name.OrganizationalUnit = []string{formerPrefix + id}
	}
	return s
}

// FormerOf returns the ID that After has recorded in a certificate, or "" if there is none.
func FormerOf(cert *x509.Certificate) string {
	for _, unit := range cert.Subject.OrganizationalUnit {
		if id, is := strings.CutPrefix(unit, formerPrefix); is && IsID(id) {
			return id
		}
	}
	return ""
}

// Preferring returns the secrets, with the one that has this ID moved to the front.
func (cas CAs) Preferring(id string) (CAs, error) {
	first := cas.ByID(id)
	if first == nil {
		return nil, fmt.Errorf("it contains the secret %s, but not %s: copy the file with both secrets to this host", cas, id)
	}
	return append(CAs{first}, filter.Drop(cas, func(ca *CA) bool { return ca == first })...), nil
}

// Without returns the secrets except for the one with this ID, which must not be the signing secret.
func (cas CAs) Without(id string) (CAs, error) {
	if cas[0].ID == id {
		return nil, advice.Errorf("cannot drop secret %s: it is first in the file, so hosts sign with it; "+
			"for the next step, run: `elastic-etcd status`", id)
	}
	return filter.Drop(cas, func(ca *CA) bool { return ca.ID == id }), nil
}

// Rewrite replaces the content of a secret file atomically. It preserves the owner, the mode, and a symbolic link to the
// file.
func (cas CAs) Rewrite(path string) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}

	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return errors.Join(err, fmt.Errorf("%s is not a regular file: change the secret at its source", path))
	}

	var text strings.Builder
	for _, ca := range cas {
		text.WriteString(ca.secret.Reveal() + "\n")
	}

	_, err = atomicfile.Update(path, []byte(text.String()), info.Mode().Perm())
	return err
}
