package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestDataDirOnRealEtcds kills real etcds while they write, take snapshots, or receive
// one. datadir must not report damage, must report the members of the cluster, and etcd
// must start again. ELASTIC_ETCD_KILLS sets the number of kills.
func TestDataDirOnRealEtcds(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			k := newKilling(t, version)
			k.killDuringBootstrap()
			for i := range kills(t) {
				switch i % 3 {
				case 0:
					k.under(k.hosts[2])
				case 1:
					k.whileSent(k.hosts[2])
				case 2:
					k.under(k.hosts...)
				}
				if i == 3 {
					k.grow(version)
				}
			}

			k.shrink()
			k.under(k.hosts...)
		})
	}
}

func kills(t *testing.T) int {
	n, err := strconv.Atoi(os.Getenv("ELASTIC_ETCD_KILLS"))
	if os.Getenv("ELASTIC_ETCD_KILLS") == "" {
		return 6
	}
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// killing is a cluster whose members are killed repeatedly.
type killing struct {
	t      *testing.T
	lab    *cluster.Lab
	hosts  []*cluster.Host
	random *rand.Rand
}

func newKilling(t *testing.T, version string) *killing {
	lab := cluster.New(t)
	return &killing{t, lab, lab.Hosts(3, version), rand.New(rand.NewPCG(1, 2))}
}

// killDuringBootstrap kills an initial member as soon as it has a WAL. With etcd 2.3 it also waits for the WAL's
// header, because that version creates the file before it writes the header, and cannot start without one.
func (k *killing) killDuringBootstrap() {
	for _, h := range k.hosts {
		k.start(h, "--initial-cluster="+cluster.InitialCluster(k.hosts...))
	}

	k.lab.WaitFor("a WAL", func(context.Context) error {
		if found, _ := filepath.Glob(filepath.Join(k.hosts[2].DataDir, "member/wal/*.wal")); len(found) == 0 {
			return errors.New("no WAL yet")
		}
		if d, err := datadir.Read(k.hosts[2].DataDir, ""); strings.HasPrefix(k.hosts[2].Version, "2.") && d.State != joiner.DiskData {
			return fmt.Errorf("the WAL has no header: %+v, %v", d, err)
		}
		return nil
	})

	k.hosts[2].Kill()
	k.read(k.hosts[2])
	k.start(k.hosts[2], "--initial-cluster="+cluster.InitialCluster(k.hosts...))
	k.lab.WaitHealthy(len(k.hosts), k.hosts...)
}

func (k *killing) start(h *cluster.Host, args ...string) {
	h.Start(append(append(h.IdentityFlags(), "--snapshot-count=20"), args...)...)
}

// under kills hosts during writes, checks their data, and starts them again.
func (k *killing) under(hosts ...*cluster.Host) {
	k.t.Helper()
	want := members(k.hosts[0])
	w := k.load(k.hosts[0], 1+k.random.IntN(60))
	for _, h := range hosts {
		h.Kill()
	}
	w.stop()
	for _, h := range hosts {
		k.wantMembers(h, want)
		k.start(h)
	}
	k.lab.WaitHealthy(len(k.hosts), k.hosts...)
}

// whileSent kills a host while it receives a snapshot from its leader, or shortly
// after.
func (k *killing) whileSent(h *cluster.Host) {
	k.t.Helper()
	want := members(h)
	h.Kill()
	k.load(k.hosts[0], 45).stop()
	for _, other := range k.hosts {
		if other != h { // restart the others, or they would still have the log in memory
			other.Stop()
			k.start(other)
		}
	}

	before, aside := k.snapFiles(h), h.DataDir+".before"
	k.copy(h.DataDir, aside)
	k.start(h)
	k.lab.WaitFor("a snapshot to arrive at "+h.Name, func(context.Context) error {
		if reflect.DeepEqual(k.snapFiles(h), before) {
			return errors.New("no snapshot yet")
		}
		return nil
	})

	h.Kill()
	if d, err := datadir.Read(h.DataDir, ""); strings.HasPrefix(h.Version, "2.") && err == nil && d.State == joiner.DiskDamaged {
		k.wantDead(h, d.Detail) // etcd 2.3 writes the snapshot before the entries that follow it
		k.move(aside, h.DataDir)
	} else {
		k.wantMembers(h, want)
	}

	k.start(h)
	k.lab.WaitHealthy(len(k.hosts), k.hosts...)
}

// wantDead checks that etcd fails to start on its data.
func (k *killing) wantDead(h *cluster.Host, why string) {
	k.t.Helper()
	k.start(h)
	if code := h.WaitExit(); code == 0 || !strings.Contains(h.Log(), "is out of range") {
		k.t.Errorf("%s on %s: etcd exited with %d on data that datadir reports as damaged: %s", h.Version, h.Name, code, why)
	}
}

func (k *killing) copy(from, to string) {
	k.t.Helper()
	if err := os.RemoveAll(to); err != nil {
		k.t.Fatal(err)
	}
	if out, err := exec.Command("cp", "-a", from, to).CombinedOutput(); err != nil {
		k.t.Fatalf("copy %s: %v: %s", from, err, out)
	}
}

func (k *killing) move(from, to string) {
	k.t.Helper()
	if err := errors.Join(os.RemoveAll(to), os.Rename(from, to)); err != nil {
		k.t.Fatal(err)
	}
}

func (k *killing) snapFiles(h *cluster.Host) (names []string) {
	list, err := os.ReadDir(filepath.Join(h.DataDir, "member/snap"))
	if err != nil {
		k.t.Fatal(err)
	}
	for _, e := range list {
		names = append(names, e.Name())
	}
	return names
}

// grow adds a member.
func (k *killing) grow(version string) {
	k.t.Helper()
	h := k.lab.Host(version)
	k.hosts[0].Add(h.PeerURL())
	k.hosts = append(k.hosts, h)
	k.start(h, "--initial-cluster="+cluster.InitialCluster(k.hosts...), "--initial-cluster-state=existing")
	k.lab.WaitHealthy(len(k.hosts), k.hosts...)
	k.load(k.hosts[0], 5).stop() // without more writes, a log may not show yet that the newest entries are committed
	k.lab.WaitHealthy(len(k.hosts), k.hosts...)
}

// shrink removes the last member.
func (k *killing) shrink() {
	k.t.Helper()
	if len(k.hosts) < 4 {
		return
	}
	h := k.hosts[3]
	m, _ := k.hosts[0].Membership().Of(h)
	k.hosts = k.hosts[:3]
	k.hosts[0].Remove(m.ID)
	h.WaitExit()
	k.lab.WaitHealthy(len(k.hosts), k.hosts...)
	k.read(h)
}

// writer writes continuously until stop.
type writer struct {
	cancel context.CancelFunc
	done   sync.WaitGroup
	acked  atomic.Int64
}

// load writes through a host. It returns after the given number of acknowledged writes,
// while the writer continues.
func (k *killing) load(h *cluster.Host, writes int) *writer {
	k.t.Helper()
	ctx, cancel := context.WithCancel(k.t.Context())
	w := &writer{cancel: cancel}
	w.done.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			if h.TryPut(ctx, fmt.Sprint("key", i%50), strings.Repeat("v", 1+i*i%20000)) == nil {
				w.acked.Add(1)
			}
		}
	})

	k.lab.WaitFor(fmt.Sprintf("%d writes", writes), func(context.Context) error {
		if n := w.acked.Load(); n < int64(writes) {
			return fmt.Errorf("%d acknowledged", n)
		}
		return nil
	})

	return w
}

func (w *writer) stop() {
	w.cancel()
	w.done.Wait()
}

func (k *killing) read(h *cluster.Host) joiner.Disk {
	k.t.Helper()
	d, err := datadir.Read(h.DataDir, "")
	if err != nil || d.State != joiner.DiskData || d.Running {
		k.t.Errorf("%s on %s: datadir reports %+v, %v", h.Version, h.Name, d, err)
	}
	return d
}

func (k *killing) wantMembers(h *cluster.Host, want []joiner.Member) {
	k.t.Helper()
	if got := k.read(h).Members; !reflect.DeepEqual(got, want) {
		k.t.Errorf("%s on %s: the members on its disk are\n%+v\nwant\n%+v", h.Version, h.Name, got, want)
	}
}

// members returns the members that a host reports by its API.
func members(h *cluster.Host) []joiner.Member {
	var list []joiner.Member
	for _, m := range h.Members() {
		list = append(list, joiner.Member{ID: joiner.ID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.Learner})
	}
	slices.SortFunc(list, func(a, b joiner.Member) int { return cmp.Compare(a.ID, b.ID) })
	return list
}
