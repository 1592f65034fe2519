// Package kubernetes has all that elastic-etcd knows about Kubernetes: how kube-apiserver stores objects in etcd, which
// objects are deleted together, and in which order they must come back. It never changes a value, and does no I/O. A value
// may be damaged or forged.
//
// A definition is a CustomResourceDefinition. An object is marked if it has a deletionTimestamp, which means that
// Kubernetes has begun to delete it. The parents of an object are those whose deletion takes it along: its namespace,
// its definition and its owners. It is then one of their dependents. If kube-apiserver encrypts an object, only its key
// can be read.
//
// Deletions finds the deletions in a history of changes. Undo decides which of the deleted objects can come back,
// Review checks the planned writes against the present keys, and WriteOrder sorts them.
package kubernetes

import (
	"bytes"
	"encoding/json"
	"path"
	"slices"
	"strings"
)

const (
	protobufMagic  = "k8s\x00"
	encryptedMagic = "k8s:enc:"
)

// Object is the metadata of a stored object. Of an encrypted one, only the key is known.
type Object struct {
	Key                   string
	Kind, Namespace, Name string
	UID                   string
	Owners                []Owner
	// IsMarked means that it has a deletionTimestamp, which the API cannot remove.
	IsMarked bool

	IsProtobuf, IsEncrypted bool

	apiVersion  string
	allocations []string // the cluster IPs and node ports of a Service
	volume      string   // the name of a claim's volume
	claim       string   // the UID of a volume's claim
	account     account  // of a token
	hasFinished bool     // a Job
	isAutomatic bool     // kube-apiserver creates it again by itself
}

// Owner is an element of ownerReferences, or the ServiceAccount of a token.
type Owner struct {
	UID        string `json:"uid"`
	Controller bool   `json:"controller"`
}

// Read returns false if a value is no object of Kubernetes, or is damaged.
func Read(key string, value []byte) (o Object, isObject bool) {
	switch {
	case bytes.HasPrefix(value, []byte(encryptedMagic)):
		return Object{Key: key, IsEncrypted: true}, true
	case bytes.HasPrefix(value, []byte(protobufMagic)):
		o = readProtobuf(value[len(protobufMagic):])
	case bytes.HasPrefix(value, []byte(cborMagic)):
		o = readCBOR(value[len(cborMagic):])
	case bytes.HasPrefix(value, []byte("{")) && bytes.Contains(value, []byte(`"apiVersion"`)):
		o = readJSON(value)
	}

	isAtItsKey := o.Name != "" && strings.HasSuffix(key, path.Join("/", o.Namespace, o.Name))
	if o.Kind == "" || o.UID == "" || !isAtItsKey {
		return Object{}, false
	}

	o.Key = key
	if o.account.name != "" {
		o.Owners = append(o.Owners, o.accountAsOwner())
	}

	isRegistration := o.Kind == "APIService" && bytes.Contains(value, []byte("kube-aggregator.kubernetes.io/automanaged"))
	o.isAutomatic = isRegistration || o.is("networking.k8s.io", "IPAddress")
	return o, true
}

// header is what all objects in JSON and CBOR have in common. The decoder for CBOR uses the same tags.
type header struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Metadata   struct {
		Name              string  `json:"name"`
		Namespace         string  `json:"namespace"`
		UID               string  `json:"uid"`
		DeletionTimestamp string  `json:"deletionTimestamp"`
		OwnerReferences   []Owner `json:"ownerReferences"`
	} `json:"metadata"`
}

func (h header) object() Object {
	return Object{
		apiVersion: h.APIVersion,
		Kind:       h.Kind,
		Name:       h.Metadata.Name,
		Namespace:  h.Metadata.Namespace,
		UID:        h.Metadata.UID,
		Owners:     h.Metadata.OwnerReferences,
		IsMarked:   h.Metadata.DeletionTimestamp != "",
	}
}

func readJSON(value []byte) Object {
	var stored header
	if err := json.Unmarshal(value, &stored); err != nil {
		return Object{}
	}

	o := stored.object()
	if o.is("", "Secret") {
		var secret struct {
			Type     string
			Metadata struct{ Annotations map[string]string }
		}
		_ = json.Unmarshal(value, &secret) // a damaged Secret is no token
		o.account = accountOf(secret.Type, secret.Metadata.Annotations)
	}
	return o
}

// String returns the kind and the name, such as "ConfigMap shop/prices".
func (o Object) String() string {
	if o.IsEncrypted {
		return o.Key
	}
	return o.Kind + " " + path.Join(o.Namespace, o.Name)
}

// Type returns a string that is the same for all objects of one kind. For encrypted objects, it also differs between
// namespaces, because the key alone does not show which part is the namespace.
func (o Object) Type() string {
	if o.IsEncrypted {
		return path.Dir(o.Key)
	}
	return o.typeDir()
}

// group returns the API group, which is empty for the core types.
func (o Object) group() string {
	group, _ := path.Split(o.apiVersion)
	return strings.TrimSuffix(group, "/")
}

func (o Object) is(group, kind string) bool { return o.Kind == kind && o.group() == group }

func (o Object) isNamespace() bool { return o.is("", "Namespace") }

func (o Object) isDefinition() bool { return o.is("apiextensions.k8s.io", "CustomResourceDefinition") }

func (o Object) hasController() bool {
	return slices.ContainsFunc(o.Owners, func(owner Owner) bool { return owner.Controller })
}

// Prefix returns kube-apiserver's --etcd-prefix with a final slash, or "" if the object is encrypted. A key is
// PREFIX/[GROUP/]TYPE/[NAMESPACE/]NAME, where "services" takes the place of the group for two core types.
func (o Object) Prefix() string {
	if o.IsEncrypted {
		return ""
	}

	prefix := path.Dir(o.typeDir())
	if path.Base(prefix) == o.group() || o.is("", "Service") || o.is("", "Endpoints") {
		prefix = path.Dir(prefix)
	}
	return strings.TrimSuffix(prefix, "/") + "/"
}

func (o Object) typeDir() string {
	return strings.TrimSuffix(o.Key, path.Join("/", o.Namespace, o.Name))
}

// Objects are linked by names of three forms: a UID, a key, and the directory of a custom resource.

// names returns the names by which the object's dependents refer to it.
func (o Object) names() []string {
	switch {
	case o.IsEncrypted:
		return nil
	case o.isDefinition():
		plural, group, _ := strings.Cut(o.Name, ".")
		return []string{o.UID, o.Prefix() + group + "/" + plural}
	}
	return []string{o.UID, o.Key}
}

// parents returns the names of all objects whose deletion takes this one along.
func (o Object) parents() []string {
	if o.IsEncrypted {
		return parentsOfKey(o.Key)
	}

	var parents []string
	if o.Namespace != "" {
		parents = append(parents, o.namespaceKey())
	}
	if o.is("", "Endpoints") {
		parents = append(parents, o.Prefix()+path.Join("services/specs", o.Namespace, o.Name))
	}
	for _, owner := range o.Owners {
		parents = append(parents, owner.UID)
	}
	return append(parents, o.typeDir())
}

func (o Object) namespaceKey() string { return o.Prefix() + "namespaces/" + o.Namespace }

// parentsOfKey returns the parents for each possible length of the prefix. Those for a wrong one do not exist.
func parentsOfKey(key string) []string {
	dir := path.Dir(key)
	namespace := path.Base(dir)
	parents := []string{dir, path.Dir(dir), path.Join(dir, "../../../namespaces", namespace)}

	if followsGroup := strings.Contains(path.Base(path.Dir(dir)), "."); !followsGroup {
		parents = append(parents, path.Join(dir, "../../namespaces", namespace))
	}
	return parents
}
