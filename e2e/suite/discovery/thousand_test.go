package discovery

import (
	"context"
	"fmt"
	"io"
	"net"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/joiner"
)

// 1000 hosts in groups of ten. Each group shares a token of size five.
const (
	thousand     = 1000
	thousandSize = 5
	perToken     = 10
)

// TestThousandHosts boots 1000 hosts at once with the real service, client and decision logic, but without disks and
// etcd. Each token must get exactly as many initial members as its size, all with the same member list. The surplus
// hosts wait.
func TestThousandHosts(t *testing.T) {
	slots.Parallel(t)
	lab := cluster.New(t)
	disco := lab.StartDiscovery()
	meter := newMeter(t, strings.TrimPrefix(disco.URL, "http://"))
	var boots sync.WaitGroup
	start := time.Now()
	for i := range thousand / perToken {
		token := strings.Replace(disco.NewToken(thousandSize), disco.URL, "http://"+meter.addr, 1)
		boots.Go(func() { bootTogether(t, i, token) })
	}
	boots.Wait()
	t.Logf("%d hosts, %d initial members: %s in all, %d bytes a host", thousand, thousand/perToken*thousandSize, time.Since(start).Round(time.Millisecond), meter.bytes.Load()/thousand)
}

// bootTogether boots the hosts of one token. The surplus hosts stop as soon as they have to wait.
func bootTogether(t *testing.T, nth int, token string) {
	plans := make(chan joiner.Plan, perToken)
	for i := range perToken {
		go func() {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
			defer cancel()
			plan, err := joiner.Run(ctx, thousandPolicy(nth, i), newThousandHost(t, token, cancel))
			if err != nil {
				t.Error(err)
			}
			plans <- plan
		}()
	}

	var bootstrapped []joiner.Plan
	for range perToken {
		switch plan := <-plans; plan.Reason {
		case joiner.Found:
			bootstrapped = append(bootstrapped, plan)
		case joiner.ClusterUnreachable: // the initial members have registered, but none answers yet
		default:
			t.Errorf("%s: a host stopped with the reason %s: %s", token, plan.Reason, plan.Text)
		}
	}

	wantOneList(t, token, bootstrapped)
}

func wantOneList(t *testing.T, token string, bootstrapped []joiner.Plan) {
	if len(bootstrapped) != thousandSize {
		t.Errorf("%s: %d initial members", token, len(bootstrapped))
		return
	}
	for _, plan := range bootstrapped {
		c, first := plan.Config, bootstrapped[0].Config
		if c.InitialClusterState != joiner.StateNew || c.InitialClusterToken != token || len(c.InitialCluster) != thousandSize ||
			!reflect.DeepEqual(c.InitialCluster, first.InitialCluster) {
			t.Errorf("%s: two initial members got %v and %v", token, c, first)
		}
	}
}

func thousandPolicy(nth, i int) joiner.Policy {
	return joiner.Policy{
		Name: fmt.Sprintf("n%d", i), PeerURLs: []string{fmt.Sprintf("http://10.%d.0.%d:2380", nth, i+1)}, DataDir: "data",
		Strategy: joiner.Replace, Size: joiner.SizeOfDiscovery, DeadAfter: joiner.Duration(time.Minute),
	}
}

// thousandHost is a host with its disk in memory. No etcd answers it.
type thousandHost struct {
	source *discovery.V2
	disk   joiner.Disk
	onWait func() // called when the host has to wait
}

func newThousandHost(t *testing.T, token string, onWait func()) *thousandHost {
	source, err := discovery.NewV2(token, discovery.Config{})
	if err != nil {
		t.Error(err)
	}
	return &thousandHost{source: source, disk: joiner.Disk{State: joiner.DiskFresh}, onWait: onWait}
}

func (h *thousandHost) Observe(ctx context.Context) (joiner.Observation, error) {
	return joiner.Observation{Disk: h.disk, Discovery: h.source.Look(ctx)}, nil
}

func (h *thousandHost) Do(ctx context.Context, plan joiner.Plan) error {
	switch plan.Step {
	case joiner.StepRecord:
		id, err := joiner.ParseID(plan.Entry.Key)
		h.disk.Record = &joiner.BootstrapRecord{Token: h.source.Look(ctx).Token, MemberID: id}
		return err
	case joiner.StepRegister:
		return h.source.Register(ctx, *plan.Entry)
	}
	return fmt.Errorf("step %s before there is a cluster", plan.Step)
}

func (h *thousandHost) Decided(joiner.Decision) {}

func (h *thousandHost) Wait(ctx context.Context, d time.Duration) bool {
	time.Sleep(d)
	return ctx.Err() == nil
}

func (h *thousandHost) Report(plan joiner.Plan) {
	if plan.Reason == joiner.ClusterUnreachable {
		h.onWait()
	}
}

// Write counts the bytes.
func (m *meter) Write(b []byte) (int, error) {
	m.bytes.Add(int64(len(b)))
	return len(b), nil
}

// meter forwards connections and counts the bytes.
type meter struct {
	addr  string
	bytes atomic.Int64
}

func newMeter(t *testing.T, to string) *meter {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	m := &meter{addr: l.Addr().String()}
	go m.serve(l, to)
	return m
}

func (m *meter) serve(l net.Listener, to string) {
	for {
		in, err := l.Accept()
		if err != nil {
			return
		}
		go m.pass(in, to)
	}
}

func (m *meter) pass(in net.Conn, to string) {
	defer in.Close()
	out, err := net.Dial("tcp", to)
	if err != nil {
		return
	}
	defer out.Close()

	done := make(chan struct{}, 2)
	for _, pair := range [][2]net.Conn{{in, out}, {out, in}} {
		go func() {
			_, _ = io.Copy(io.MultiWriter(pair[1], m), pair[0])
			done <- struct{}{}
		}()
	}

	<-done
}
