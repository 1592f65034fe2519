package restorekeys

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	oldSecret = "/registry/secrets/shop/a=k8s:enc:aescbc:v1:old:x"
	newSecret = "/registry/secrets/shop/b=k8s:enc:aescbc:v1:new:x"
)

var shopNamespace = fakekv.Object("Namespace", "namespaces/shop")

func TestOldEncryptionKeyNeedsTheFlag(t *testing.T) {
	for _, withDependents := range []bool{false, true} {
		s := newSite(t)
		r := s.restoreAt(s.Write(shopNamespace, oldSecret, "/registry/z=plain"))
		r.WithDependents = withDependents
		s.Write("/registry/secrets/", "/registry/z")
		s.Write(newSecret)

		for range 2 { // with another key to write, and without
			s.want(r, joiner.ExitNeedsHuman, shopNamespace+" "+newSecret+" /registry/z=plain")
		}

		r.IgnoreKubernetes = true
		s.want(r, joiner.ExitDone, shopNamespace+" "+oldSecret+" "+newSecret+" /registry/z=plain")
	}
}

func TestUndoWritesNoOldEncryptionKey(t *testing.T) {
	s := newSite(t)
	r := s.restoreAt(s.Write(shopNamespace))
	r.Delete = true
	s.Write(oldSecret)
	report := s.want(r, joiner.ExitDone, shopNamespace)

	s.Write(newSecret)
	s.want(s.undoOf(report), joiner.ExitNeedsHuman, s.State())
}

func TestUndoKeepsANamespaceWithNewObjects(t *testing.T) {
	s, before, r := deletingShop(t)
	s.Write("/registry/namespaces/")
	report := s.want(r, joiner.ExitDone, before)

	s.Write(fakekv.Object("Pod", "pods/shop/new"))
	s.want(s.undoOf(report), joiner.ExitNeedsHuman, s.State())
}

func TestObjectThatIsDeletedAgainFailsTheRestore(t *testing.T) {
	s, before, r := deletingShop(t)
	s.Write("/registry/namespaces/")
	r.Sleep = func(context.Context, time.Duration) bool {
		s.Write("/registry/claims/")
		return true
	}

	_, err := r.Run(t.Context())
	var failure *exit.Error
	if !errors.As(err, &failure) {
		t.Fatalf("got %v", err)
	}
	if got, want := strings.Join(failure.Details, ""), "  /registry/claims/shop/data"; got != want {
		t.Errorf("it names %q, want %q", got, want)
	}
	if !strings.Contains(err.Error(), "restart kube-controller-manager") {
		t.Errorf("it does not say what helps: %v", err)
	}

	r.Sleep = func(context.Context, time.Duration) bool { return true }
	s.want(r, joiner.ExitDone, before)
}

func TestObjectsOfOtherProgramsGetNoRulesAndNoWait(t *testing.T) {
	s := newSite(t)
	s.Write(shopNamespace)
	policy := strings.Replace(fakekv.Object("Policy", "policies/web/a"), "/registry/", "/calico/", 1)
	r := s.restoreAt(s.Write(policy))
	before := s.State()
	s.Write("/calico/")

	r.WithDependents = true
	r.Sleep = func(context.Context, time.Duration) bool {
		t.Error("it has waited")
		return true
	}
	s.want(r, joiner.ExitDone, before)
}
