package fakekv

import (
	"fmt"
	"strings"
)

// Object returns the change that writes an object of Kubernetes at /registry/PATH, for Server.Write. Its UID is its
// name. Each further argument is a field to add to its metadata, in the form "key":value.
func Object(kind, path string, metadata ...string) string {
	parts := strings.Split(path, "/")
	metadata = append(metadata, fmt.Sprintf(`"name":%[1]q,"uid":%[1]q`, parts[len(parts)-1]))
	if len(parts) == 3 {
		metadata = append(metadata, fmt.Sprintf(`"namespace":%q`, parts[1]))
	}
	return fmt.Sprintf(`/registry/%s={"apiVersion":"v1","kind":%q,"metadata":{%s}}`, path, kind, strings.Join(metadata, ","))
}

// Marked is the metadata of an object that is being deleted.
const Marked = `"deletionTimestamp":"2026-01-01T00:00:00Z"`
