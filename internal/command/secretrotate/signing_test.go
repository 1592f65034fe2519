package secretrotate

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
)

var errPowerCut = errors.New("power cut")

// signingCluster runs the real handlers on real files.
type signingCluster struct {
	*testing.T
	hosts      []signingHost
	cutAfter   int // the number of writes until the power is cut, if it is positive
	hasChanged bool
}

type signingHost struct {
	*testHost
	cluster *signingCluster
}

func newSigningCluster(t *testing.T, inFile ...*secret.CA) *signingCluster {
	c := &signingCluster{T: t}
	for _, name := range []string{"a", "b"} {
		c.hosts = append(c.hosts, signingHost{newTestHost(t, name, inFile...), c})
	}
	return c
}

func (c *signingCluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (h signingHost) identity() settings.Identity {
	cas, err := secret.ReadFile(h.file)
	h.cluster.must(err)

	id := settings.Identity{CAs: cas, SigningDir: filepath.Dir(h.file)}
	id.IgnoreDropped(id.SigningRecord().Read().Dropped)
	return id
}

func (h signingHost) Edit(ctx context.Context, e Edit) error {
	if err := h.testHost.Edit(ctx, e); err != nil || e.Verb == verbCheck {
		return err
	}
	return h.cluster.afterWrite()
}

func (h signingHost) RenewSignatures(context.Context) error { return h.cluster.afterWrite() }

func (h signingHost) StartSnapshot(context.Context) {}

// wantMutualTrust checks that any host could coordinate all others.
func (c *signingCluster) wantMutualTrust() {
	c.Helper()
	for _, from := range c.hosts {
		order := rollout.Order{}.Sign(from.identity().SigningKeys())
		for _, to := range c.hosts {
			if _, err := rollout.VerifyOrder(to.identity().RequiredKeys(), order); err != nil {
				c.Errorf("host %s rejects the requests of %s: %v", to.member.Name, from.member.Name, err)
			}
		}
	}
}

// afterWrite cuts the power if that is due.
func (c *signingCluster) afterWrite() error {
	c.cutAfter--
	if c.cutAfter == 0 {
		return errPowerCut
	}
	return nil
}

func (c *signingCluster) RunTask(ctx context.Context, t rollout.Task) error {
	var ready []SigningHandler
	for _, h := range c.hosts {
		handler := SigningHandler{machine: h, file: h.file, record: h.identity().SigningRecord()}
		due, err := handler.Check(ctx, t)
		if err != nil {
			return err
		}
		if due {
			ready = append(ready, handler)
		}
	}

	for _, handler := range ready {
		c.hasChanged = true
		if err := handler.Do(ctx, t, restart.Local()); err != nil {
			return err
		}
	}

	return nil
}

func (c *signingCluster) HasChangedAnyHost() bool { return c.hasChanged }

func (c *signingCluster) rotateFrom(host int) error {
	c.hasChanged = false
	id := c.hosts[host].identity()
	_, err := signingRotator{hosts: c, announce: func(string) {}}.run(c.Context(), id.CAs.IDs(), id.SigningRecord().Read())
	return err
}

func (c *signingCluster) wantSecrets(want ...string) {
	c.Helper()
	for _, h := range c.hosts {
		if got := h.secrets(); !slices.Equal(got, want) {
			c.Errorf("secrets of host %s = %v, want %v", h.member.Name, got, want)
		}
	}
}

func TestSigningRotationResumesFromAnyHost(t *testing.T) {
	const writes = 2 * 4 // each host signs twice, and edits its file twice
	old, next := newSecrets(t)
	for cut := 1; cut <= writes; cut++ {
		for host := range 2 {
			t.Run(fmt.Sprintf("cut after write %d, resumed on host %d", cut, host), func(t *testing.T) {
				c := newSigningCluster(t, old, next)
				c.cutAfter = cut
				if err := c.rotateFrom(0); !errors.Is(err, errPowerCut) {
					t.Fatalf("first run: %v, want the power cut", err)
				}

				c.wantMutualTrust()

				c.must(c.rotateFrom(host))
				c.wantSecrets(next.ID)

				if err := c.rotateFrom(host); !errors.Is(err, rotation.ErrNoRotation) {
					t.Errorf("third run: %v, want no rotation", err)
				}
			})
		}
	}
}

func TestSigningRotationWithTheNewSecretFirst(t *testing.T) {
	old, next := newSecrets(t)
	c := newSigningCluster(t, next, old)
	c.must(c.hosts[1].identity().SigningRecord().Save(rotation.Signing{Sole: old.ID}))

	if err := c.rotateFrom(0); err == nil {
		t.Fatal("a host that goes by the order of the file has dropped the new secret, want a refusal")
	}

	c.must(c.rotateFrom(1))
	c.wantSecrets(next.ID)
}

func TestSigningRotationNeverReturnsToADroppedSecret(t *testing.T) {
	old, next := newSecrets(t)
	c := newSigningCluster(t, old, next)
	c.must(c.rotateFrom(0))
	for _, h := range c.hosts {
		h.write(next, old)
	}

	c.must(c.rotateFrom(0))
	c.wantSecrets(next.ID)
}

func TestSigningRotationWithAReadOnlyFile(t *testing.T) {
	old, next := newSecrets(t)
	c := newSigningCluster(t, old, next)
	c.hosts[1].readOnly = true
	if err := c.rotateFrom(0); err == nil {
		t.Fatal("the rotation has finished, want a refusal")
	}
	c.wantSecrets(old.ID, next.ID)

	c.hosts[1].write(next)
	c.must(c.rotateFrom(0))
	c.wantSecrets(next.ID)
}
