package remoterestore

import (
	"crypto/sha256"
	"fmt"
	"path"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/records"
)

// RebuiltDir is below the snapshots of a token. A host gets the key of only one file, so the operator's command adds
// the changes to a frequent snapshot, and uploads the result there. That has no manifest, and no listing shows it.
var RebuiltDir = records.RebuiltSnapshot.Name

// Origin is the snapshot that an operator has chosen.
type Origin struct {
	Name  string
	Place string // see PlaceOf
}

// PlaceOf returns a short digest of a Snapshot.Directory.
func PlaceOf(directory string) string {
	sum := sha256.Sum256([]byte(directory))
	return fmt.Sprintf("%x", sum[:4])
}

// RebuiltName returns the name of an upload. It contains the origin, for which the request has no field.
// The random part must have no hyphen.
func (o Origin) RebuiltName(random string) string {
	return path.Join(RebuiltDir, random+"-"+o.Place+"-"+path.Base(o.Name))
}

// IsRebuilt reports whether the object was uploaded for this request.
func (s Snapshot) IsRebuilt() bool { return strings.HasPrefix(s.Name, RebuiltDir+"/") }

// Origin returns the snapshot itself, or the one from which it was rebuilt.
func (s Snapshot) Origin() Origin {
	if parts := strings.SplitN(s.Name, "-", 3); s.IsRebuilt() && len(parts) == 3 {
		if isDaily := strings.HasPrefix(parts[2], "etcd-"); isDaily {
			return Origin{Name: parts[2], Place: parts[1]}
		}
		return Origin{Name: path.Join(records.Ring.Name, parts[2]), Place: parts[1]}
	}
	return Origin{Name: s.Name, Place: PlaceOf(s.Directory)}
}
