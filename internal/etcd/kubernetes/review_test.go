package kubernetes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func putOf(s stored) Write { return Write{Key: s.key(), Value: s.value()} }

func deletionOfWrite(w Write) Write { return Write{Key: w.Key, Deletes: true} }

func encryptedPut(key, name string) Write {
	return Write{Key: "/my/cluster/" + key, Value: []byte("k8s:enc:aescbc:v1:" + name + ":" + key)}
}

func definitionStoring(versions string) Write {
	return Write{Key: "/my/cluster/" + definitions + "/widgets.example.com", Value: fmt.Appendf(nil,
		`{"apiVersion":"apiextensions.k8s.io/v1beta1","kind":"CustomResourceDefinition",`+
			`"metadata":{"name":"widgets.example.com","uid":"d"},"status":{"storedVersions":[%s]}}`, versions)}
}

func TestReview(t *testing.T) {
	type all = []Write
	old, fresh := encryptedPut("secrets/shop/a", "old"), encryptedPut("secrets/shop/b", "new")
	oldMap, freshMap := encryptedPut("configmaps/shop/a", "old"), encryptedPut("configmaps/shop/a", "new")
	plain := putOf(inShop("secrets", "v1", "Secret", "plain", ""))
	onlyV1, onlyV2, both := definitionStoring(`"v1"`), definitionStoring(`"v2"`), definitionStoring(`"v1","v2"`)
	v1, v2 := putOf(widget), putOf(inShop("example.com/widgets", "example.com/v2", "Widget", "widget", ""))
	hidden := encryptedPut(definitions+"/widgets.example.com", "new")
	server := putOf(stored{dir: apiServices, apiVersion: "apiregistration.k8s.io/v1", kind: "APIService", name: "v1.example.com"})
	noShop := deletionOfWrite(putOf(shop))

	for name, c := range map[string]struct {
		now, writes  all // the verdict is that on the first write
		reason, note string
	}{
		"replaced key":              {all{fresh}, all{old}, Unreadable, "aescbc:v1:old,"},
		"key in use":                {all{fresh, encryptedPut("secrets/x/c", "old")}, all{old}, "", ""},
		"key of another resource":   {all{fresh, oldMap}, all{old}, Unreadable, "old"},
		"only others, replaced key": {all{freshMap}, all{old}, Unreadable, "old"},
		"only others, same key":     {all{oldMap}, all{old}, "", ""},
		"no evidence":               {nil, all{old}, "", "no present value shows"},
		"encryption turned off":     {all{plain}, all{old}, Unreadable, "old"},
		"encryption turned on":      {all{fresh}, all{plain}, Unreadable, "not encrypted"},
		"never encrypted":           {all{fresh}, all{putOf(deployment)}, "", ""},
		"deleting an old value":     {all{fresh, old}, all{deletionOfWrite(old)}, "", ""},

		"dropped version":            {all{onlyV2}, all{v1}, Unreadable, "v1"},
		"stored version":             {all{both}, all{v1}, "", ""},
		"encrypted definition":       {all{hidden, v2}, all{v1}, Unreadable, "v1"},
		"old definition":             {all{onlyV2, v2}, all{onlyV1}, Unreadable, "v2"},
		"both go back":               {all{onlyV2, v2}, all{v1, onlyV1}, "", ""},
		"no definition":              {nil, all{v1}, Undefined, "widgets.example.com"},
		"definition comes back":      {nil, all{v1, onlyV1}, "", ""},
		"aggregated server":          {all{server}, all{v1}, "", ""},
		"definition with objects":    {all{onlyV1, v1}, all{deletionOfWrite(onlyV1)}, Occupied, "example.com/widgets"},
		"namespace with objects":     {all{old}, all{noShop}, Occupied, old.Key},
		"namespace with a Service":   {all{putOf(service)}, all{noShop}, Occupied, "front"},
		"object of a kept namespace": {all{old, fresh}, all{deletionOfWrite(fresh), noShop}, Occupied, "has to stay"},
		"emptied namespace":          {all{old}, all{noShop, deletionOfWrite(old)}, "", ""},

		"encrypted Service":   {all{old}, all{encryptedPut("services/specs/shop/a", "old")}, "", "no other Service"},
		"encrypted namespace": {all{encryptedPut("namespaces/other", "old")}, all{encryptedPut("namespaces/gone", "old")}, "", "its content"},
		"skipped namespace":   {all{fresh, encryptedPut("namespaces/other", "new")}, all{putOf(job.as("gone", "job")), encryptedPut("namespaces/gone", "old")}, Unreadable, "its namespace"},
		"free node port":      {nil, all{putOf(nodePort)}, "", "node port 30080"},
		"reserved node port":  {all{putOf(nodePort)}, all{putOf(nodePort)}, "", ""},
		"no namespace":        {nil, all{putOf(job.as("gone", "job"))}, "", "namespace is gone"},
		"marked":              {nil, all{putOf(job.marked())}, "", "delete it again"},
	} {
		review := NewReview("/my/cluster/", c.writes)
		for _, w := range append(c.now, putOf(shop)) {
			review.Observe(w.Key, w.Value, false)
		}

		got := review.Verdicts()[c.writes[0].Key]
		if got.Reason != c.reason {
			t.Errorf("%s: got %q, want the reason %q", name, got, c.reason)
		}
		if !strings.Contains(got.Note, c.note) || (got.Note == "") != (c.note == "") {
			t.Errorf("%s: got %q, want the note %q", name, got, c.note)
		}
	}
}

func TestEventsDoNotOccupyANamespace(t *testing.T) {
	event := inShop("events", "v1", "Event", "started", "")
	review := NewReview("/my/cluster/", []Write{{Key: shop.key(), Deletes: true}})
	review.Observe(event.key(), event.value(), true)

	if got := review.Verdicts()[shop.key()]; got.Reason != "" {
		t.Errorf("got %q", got)
	}
}

func TestPossiblePrefixesOfEncryptedObjects(t *testing.T) {
	for _, key := range []string{"minions/a", "secrets/shop/a", "example.com/widgets/shop/a"} {
		o := Object{Key: "/my/cluster/" + key, IsEncrypted: true}
		if got := o.PossiblePrefixes(); !slices.Contains(got, "/my/cluster/") {
			t.Errorf("%s: got %q", key, got)
		}
	}
}

func TestHasStayed(t *testing.T) {
	endpoints := inShop("services/endpoints", "v1", "Endpoints", "front", "")
	for name, c := range map[string]struct {
		restored       stored
		current        []byte
		isNewKey, want bool
	}{
		"kept":      {job, job.value(), false, true},
		"encrypted": {secret, secret.value(), false, true},
		"deleted":   {job, nil, false, false},
		"marked":    {job, job.marked().value(), false, false},
		"recreated": {secret, secret.value(), true, false},
		"derived":   {endpoints, nil, false, true},
	} {
		o, _ := Read(c.restored.key(), c.restored.value())
		if got := o.HasStayed(c.current, c.isNewKey); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
