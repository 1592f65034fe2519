package kubernetes

import (
	"fmt"
	"strings"
	"testing"
)

var serviceAccount = inShop("serviceaccounts", "v1", "ServiceAccount", "ci", "")

func tokenWith(annotations ...string) stored {
	token := inShop("secrets", "v1", "Secret", "token", field(3, tokenType))
	for _, annotation := range annotations {
		token.meta += field(12, field(1, annotation), field(2, serviceAccount.name))
	}
	return token
}

func TestTokenBelongsToItsAccount(t *testing.T) {
	inJSON, _ := Read("/my/cluster/secrets/shop/token", []byte(`{"apiVersion":"v1","kind":"Secret","type":"`+tokenType+`",
		"metadata":{"name":"token","namespace":"shop","uid":"1","annotations":{"`+accountNameAnnotation+`":"ci"}}}`))
	tokens := objects(tokenWith(accountNameAnnotation, accountUIDAnnotation), tokenWith(accountNameAnnotation))
	roots := Roots(objects(serviceAccount))

	for i, token := range append(tokens, inJSON) {
		if got := namesOf(roots.WithDependents([]Object{token})); got != "ci token" {
			t.Errorf("token %d: the account takes %q", i, got)
		}
		if got := namesOf(WriteOrder([]Object{token, roots[0]})); got != "ci token" {
			t.Errorf("token %d: the order is %q", i, got)
		}
	}

	opaque := tokenWith(accountNameAnnotation)
	opaque.body = field(3, "Opaque")
	if got := namesOf(roots.WithDependents(objects(opaque))); got != "ci" {
		t.Errorf("with a Secret that is no token, the account takes %q", got)
	}
}

func TestBookkeepingIsRoutine(t *testing.T) {
	for s, want := range map[stored]bool{
		{dir: "volumeattachments", apiVersion: "storage.k8s.io/v1", kind: "VolumeAttachment", name: "a"}: true,
		{dir: "crd.projectcalico.org/ipamhandles", name: "encrypted"}:                                    true,
		shop.as("", "volumeattachments"):                                                                 false,
		deployment:                                                                                       false,
	} {
		if got := (&Deletion{Object: objects(s)[0]}).IsRoutine(); got != want {
			t.Errorf("%s: got %t, want %t", s.key(), got, want)
		}
	}
}

func TestEncryptedMayBeMarked(t *testing.T) {
	namespace := stored{dir: shop.dir, name: shop.name}
	crd := stored{dir: definition.dir, name: definition.name}
	for name, c := range map[string]struct {
		written, deleted stored
		at               int64
		want             bool
	}{
		"only created":       {secret, secret, 5, false},
		"changed long ago":   {secret, secret, 6, false},
		"changed shortly":    {secret, secret, 1999, true},
		"namespace created":  {namespace, secret, 5, false},
		"namespace changed":  {namespace, claim, 1999, true},
		"definition changed": {crd, widget, 1999, true},
	} {
		var history Deletions
		history.Put(c.deleted.key(), c.deleted.value(), 5, 5)
		history.Put(c.written.key(), c.written.value(), 5, c.at)

		deletedAt := int64(2000)
		if c.at == 5 {
			deletedAt = 6
		}
		if got := history.Delete(c.deleted.key(), deletedAt).MayBeMarked != nil; got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestLeaseInJSONCoordinates(t *testing.T) {
	for apiVersion, want := range map[string]bool{"coordination.k8s.io/v1": true, "example.com/v1": false} {
		value := `{"apiVersion":"` + apiVersion + `","kind":"Lease","metadata":{"name":"a","namespace":"shop","uid":"1"}}`
		if got := Coordinates("/registry/leases/shop/a", []byte(value)); got != want {
			t.Errorf("%s: got %t, want %t", apiVersion, got, want)
		}
	}
}

// widgetCBOR is widgetJSON with a spec that has a float, a tag and a negative number.
const widgetCBOR = cborMagic + "\xa4\x44kind\x46Widget\x44spec\x83\xf9\x3e\x00\xd6\x41x\x38\x63" +
	"\x48metadata\xa5\x43uid\x411\x44name\x61w\x49namespace\x44shop" +
	"\x4fownerReferences\x81\xa2\x43uid\x412\x4acontroller\xf5\x51deletionTimestamp\x542026-01-01T00:00:00Z" +
	"\x4aapiVersion\x4eexample.com/v1"

func TestReadCBOR(t *testing.T) {
	const key = "/registry/example.com/widgets/shop/w"
	o, _ := Read(key, []byte(widgetCBOR))
	if got, want := fmt.Sprint(o, o.IsMarked, o.Owners), "Widget shop/w true [{2 true}]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}

	for size := range len(widgetCBOR) {
		if o, _ := Read(key, []byte(widgetCBOR[:size])); o.apiVersion != "" {
			t.Errorf("the first %d bytes have the apiVersion %q", size, o.apiVersion)
		}
	}
}

func TestCBORLimits(t *testing.T) {
	const spec = "\x83\xf9\x3e\x00\xd6\x41x\x38\x63"
	for name, c := range map[string]struct {
		spec     string
		isObject bool
	}{
		"deep":             {strings.Repeat("\x81", 1000) + "\x00", true},
		"too deep":         {strings.Repeat("\x81", 1<<20) + "\x00", false},
		"long":             {"\x9a\x00\x10\x00\x00" + strings.Repeat("\x00", 1<<20), true},
		"an untrue length": {"\x9b\x7f\xff\xff\xff\xff\xff\xff\xff", false},
	} {
		value := strings.Replace(widgetCBOR, spec, c.spec, 1)
		if _, got := Read("/registry/example.com/widgets/shop/w", []byte(value)); got != c.isObject {
			t.Errorf("%s: is an object: %t", name, got)
		}
	}
}

func TestDeletionIsUndoneOnceTheObjectIsBack(t *testing.T) {
	for _, s := range []stored{claim, secret} {
		var history Deletions
		history.Put(s.key(), s.value(), 5, 5)
		d := history.Delete(s.key(), 6)
		history.Put(s.key(), s.value(), 7, 7)
		if !d.IsUndone {
			t.Errorf("the deletion of %s is not undone", s.key())
		}
	}
}
