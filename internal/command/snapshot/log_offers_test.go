package snapshot

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
)

// offeredKeys returns the last part of the key in each command that snapshot log offers.
func (h *history) offeredKeys() string {
	h.t.Helper()
	if err := h.log("/registry/").OfCatalog(h.t.Context(), h.catalog(), snapcatalog.Query{}); err != nil {
		h.t.Fatal(err)
	}

	var names []string
	for _, match := range regexp.MustCompile(`--keys=\S*/(\S+)`).FindAllStringSubmatch(h.stderr.String(), -1) {
		names = append(names, match[1])
	}
	return strings.Join(names, " ")
}

func (h *history) createAndDelete(kind, key string) {
	h.Write(fakekv.Object(kind, key))
	h.Write("/registry/" + key)
}

func TestLogOffersEachDeletionThatMayBeMeant(t *testing.T) {
	h := newHistory(t, ownID)
	h.createAndDelete("ConfigMap", "configmaps/shop/restored")
	h.Write(fakekv.Object("ConfigMap", "configmaps/shop/restored"))
	h.createAndDelete("Deployment", "deployments/shop/web")
	h.createAndDelete("ConfigMap", "configmaps/shop/prices")
	h.createAndDelete("VolumeAttachment", "volumeattachments/csi")
	if got, want := h.offeredKeys(), "web prices"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}

	for i := range 20 {
		h.createAndDelete("Ticket", fmt.Sprint("tickets/", i))
	}
	if got, want := h.offeredKeys(), "web prices 12 13 14 15 16 17 18 19"; got != want {
		t.Errorf("beside a busy controller, got %q, want %q", got, want)
	}
}

func TestLogPromisesNothingForAnEncryptedNamespace(t *testing.T) {
	const encrypted = "=k8s:enc:aescbc:v1:key:ciphertext"
	h := newHistory(t, ownID)
	h.Write("/registry/namespaces/shop" + encrypted)
	h.Write("/registry/configmaps/shop/prices" + encrypted)
	marked := h.Write("/registry/namespaces/shop" + encrypted)

	for _, deleted := range []string{"/registry/configmaps/", "/registry/namespaces/"} {
		h.Write(deleted)
		if got := h.offeredKeys(); got != "" {
			t.Errorf("after the deletion of %s, an undo is offered for %s", deleted, got)
		}
		if want := fmt.Sprintf("%d: for restore --at", marked); strings.Count(h.stderr.String(), want) != 1 {
			t.Errorf("after the deletion of %s, got %s, want %q once", deleted, &h.stderr, want)
		}
	}
}

func TestEncryptedContentDisplacesNoOffer(t *testing.T) {
	const encrypted = "=k8s:enc:aescbc:v1:key:ciphertext"
	h := newHistory(t, ownID)
	createAndDelete := func(key string) {
		h.Write("/registry/" + key + encrypted)
		h.Write("/registry/" + key)
	}
	h.createAndDelete("ConfigMap", "configmaps/other/prices")
	createAndDelete("endpointslices/other/derived")

	h.Write("/registry/namespaces/shop" + encrypted)
	h.Write("/registry/namespaces/shop" + encrypted)
	for i := range maxOffers {
		createAndDelete(fmt.Sprintf("type%d/shop/content", i))
	}

	if got := h.offeredKeys(); got != "prices" {
		t.Errorf("an undo is offered for %q: %s", got, &h.stderr)
	}
	if strings.Contains(h.stderr.String(), "derived") {
		t.Errorf("what Kubernetes derives from a Service is mentioned: %s", &h.stderr)
	}
}

func TestOfferForSeveralObjectsOverwritesNothing(t *testing.T) {
	h := newHistory(t, ownID)
	h.Write(fakekv.Object("ConfigMap", "configmaps/shop/a"))
	h.Write(fakekv.Object("ConfigMap", "configmaps/shop/b"))
	h.Write("/registry/configmaps/shop/")

	if h.offeredKeys(); !strings.Contains(h.stderr.String(), "--only-missing") {
		t.Errorf("the offer is %s", &h.stderr)
	}
}
