package kubernetes

import (
	"path"
	"strings"
)

// Other programs, such as Calico, store values that look like objects. Only a kube-apiserver also stores namespaces, so
// the rules of Kubernetes apply only below a prefix that has some.

// PossiblePrefixes returns what --etcd-prefix may be if a kube-apiserver has stored the object, the shortest first.
func (o Object) PossiblePrefixes() (prefixes []string) {
	if !o.IsEncrypted {
		return []string{o.Prefix()}
	}

	for _, up := range []string{"../../../..", "../../..", "../.."} {
		prefixes = append(prefixes, strings.TrimSuffix(path.Join(o.Key, up), "/")+"/")
	}
	return prefixes
}

// Namespaces returns the directory in which a kube-apiserver with this prefix stores its namespaces.
func Namespaces(prefix string) string { return prefix + "namespaces/" }

// PrefixOfNamespace returns the prefix of the kube-apiserver that has stored a key, if that is a namespace.
func PrefixOfNamespace(key string, value []byte) (prefix string, isNamespace bool) {
	dir, _ := path.Split(key)
	prefix, isInPlace := strings.CutSuffix(dir, Namespaces("/"))
	if !isInPlace {
		return "", false
	}

	o, _ := Read(key, value)
	return prefix + "/", o.IsEncrypted || o.isNamespace()
}

// place is what a key below a known prefix says about its object, even an encrypted one.
type place struct {
	resource        string // such as "secrets" or "example.com/widgets"
	namespace, name string
}

func placeOf(prefix, key string) (p place) {
	resource, rest, _ := strings.Cut(strings.TrimPrefix(key, prefix), "/")
	if hasTwoParts := strings.Contains(resource, ".") || resource == "services"; hasTwoParts {
		var plural string
		plural, rest, _ = strings.Cut(rest, "/")
		resource += "/" + plural
	}

	namespace, name := path.Split(rest)
	return place{resource, strings.TrimSuffix(namespace, "/"), name}
}

const (
	namespaces  = "namespaces"
	definitions = "apiextensions.k8s.io/customresourcedefinitions"
	apiServices = "apiregistration.k8s.io/apiservices"
)

func (p place) group() string { return path.Dir(p.resource) }

func (p place) isCustom() bool {
	hasGroup := strings.Contains(p.resource, ".")
	return hasGroup && p.resource != definitions && p.resource != apiServices
}

// defined returns the resource of the definition at this place.
func (p place) defined() string {
	plural, group, _ := strings.Cut(p.name, ".")
	return group + "/" + plural
}
