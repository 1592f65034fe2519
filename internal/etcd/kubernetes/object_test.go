package kubernetes

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/format"
	"google.golang.org/protobuf/encoding/protowire"
)

func field(number protowire.Number, parts ...string) string {
	tag := protowire.AppendTag(nil, number, protowire.BytesType)
	return string(protowire.AppendString(tag, strings.Join(parts, "")))
}

func number(field protowire.Number, value uint64) string {
	return string(protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.VarintType), value))
}

// stored is an object in etcd. Its UID is its name.
type stored struct {
	dir, apiVersion, kind, namespace, name string
	meta, body                             string
}

func (s stored) key() string { return path.Join("/my/cluster", s.dir, s.namespace, s.name) }

func (s stored) value() []byte {
	if s.kind == "" {
		return []byte("k8s:enc:aescbc:v1:key1:ciphertext")
	}

	meta := field(1, field(1, s.name), field(3, s.namespace), field(5, s.name), s.meta)
	return []byte("k8s\x00" + field(1, field(1, s.apiVersion), field(2, s.kind)) + field(2, meta, s.body))
}

func (s stored) marked() stored {
	s.meta += field(9, number(1, 1))
	return s
}

func (s stored) ownedBy(owner stored) stored {
	s.meta += field(13, field(4, owner.name), number(6, 1))
	return s
}

func (s stored) as(namespace, name string) stored {
	s.namespace = namespace
	s.name = name
	return s
}

func inShop(dir, apiVersion, kind, name, body string) stored {
	return stored{dir: dir, apiVersion: apiVersion, kind: kind, namespace: "shop", name: name, body: body}
}

var (
	shop       = stored{dir: "namespaces", apiVersion: "v1", kind: "Namespace", name: "shop"}
	secret     = inShop("secrets", "", "", "secret", "")
	deployment = inShop("deployments", "apps/v1", "Deployment", "web", "")
	replicaSet = inShop("replicasets", "apps/v1", "ReplicaSet", "web-1", "").ownedBy(deployment)
	pod        = inShop("pods", "v1", "Pod", "web-1-a", "").ownedBy(replicaSet)
	service    = inShop("services/specs", "v1", "Service", "front", field(2, field(3, "10.96.0.7")))
	nodePort   = inShop("services/specs", "v1", "Service", "door", field(2, field(1, number(5, 30080)), field(3, "None")))
	claim      = inShop("persistentvolumeclaims", "v1", "PersistentVolumeClaim", "data", field(2, field(3, "disk")))
	job        = inShop("jobs", "batch/v1", "Job", "job", "")
	doneJob    = inShop("jobs", "batch/v1", "Job", "done", field(3, field(1, field(1, "Complete"), field(2, "True"))))
	widget     = inShop("example.com/widgets", "example.com/v1", "Widget", "widget", "")
	definition = inShop("apiextensions.k8s.io/customresourcedefinitions", "apiextensions.k8s.io/v1",
		"CustomResourceDefinition", "", "").as("", "widgets.example.com")
)

func objects(all ...stored) (read []Object) {
	for _, s := range all {
		o, _ := Read(s.key(), s.value())
		read = append(read, o)
	}
	return read
}

func namesOf(all []Object) string {
	return format.Join(all, " ", func(o Object) string { return path.Base(o.Key) })
}

func TestPrefix(t *testing.T) {
	for _, o := range objects(shop, deployment, service, widget, definition) {
		if got := o.Prefix(); got != "/my/cluster/" {
			t.Errorf("the prefix of %s is %q, want /my/cluster/", o.Key, got)
		}
	}
}

const widgetJSON = `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"w","namespace":"shop","uid":"1",
	"deletionTimestamp":"2026-01-01T00:00:00Z","ownerReferences":[{"uid":"2","controller":true}]}}`

func TestReadJSON(t *testing.T) {
	o, _ := Read("/registry/example.com/widgets/shop/w", []byte(widgetJSON))

	if got, want := fmt.Sprint(o, o.IsMarked, o.Owners), "Widget shop/w true [{2 true}]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if _, isObject := Read("/app/manifest", []byte(widgetJSON)); isObject {
		t.Error("a copy at another key is read as an object")
	}
}

// FuzzRead checks that no value is lost on its way through a restore.
func FuzzRead(f *testing.F) {
	f.Add("/shop/w", []byte(widgetJSON))
	f.Add("/shop/w", []byte(widgetCBOR))
	for _, s := range []stored{shop, secret, pod, nodePort, doneJob, definition, deployment.ownedBy(replicaSet)} {
		f.Add(s.key(), s.value())
	}

	f.Fuzz(func(t *testing.T, key string, value []byte) {
		o, isObject := Read(key, value)
		if !isObject {
			return
		}

		family := Roots{o}.WithDependents(objects(replicaSet, pod, secret))
		if got := len(NewUndo(family).Verdicts()); got != len(family) {
			t.Errorf("%d of %d objects have a verdict", got, len(family))
		}
	})
}
