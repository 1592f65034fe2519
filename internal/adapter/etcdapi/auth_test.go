package etcdapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/joiner"
)

const rootPassword = "open sesame"

// guard is a fake gRPC server with authentication enabled. It implements only what authConn uses.
type guard struct {
	grpc.ClientConnInterface
	mu     sync.Mutex      // protects the fields below
	off    bool            // auth is not enabled
	hangs  bool            // Authenticate waits for a quorum that never exists
	named  error           // the error for the user of a client certificate
	old    bool            // errors have the prefix of etcd 3.4's alarm API
	valid  string          // the valid token
	crowd  *sync.WaitGroup // the first calls wait here, so that all of them are refused together
	other  string          // the valid password, if it is not rootPassword
	denies func()          // runs when a password is rejected
	logins int

	loginTime  time.Duration
	leaderless bool
}

func (g *guard) Invoke(ctx context.Context, method string, args, reply any, _ ...grpc.CallOption) error {
	if method == pb.Auth_Authenticate_FullMethodName {
		return g.login(ctx, args.(*pb.AuthenticateRequest), reply.(*pb.AuthenticateResponse))
	}
	err := g.check(ctx)
	if err != nil && g.crowd != nil {
		g.crowd.Done()
		g.crowd.Wait()
	}
	return err
}

func (g *guard) check(ctx context.Context) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	md, _ := metadata.FromOutgoingContext(ctx)
	switch token := strings.Join(md.Get(rpctypes.TokenFieldNameGRPC), ""); {
	case g.off, token == g.valid && token != "":
		return nil
	case token != "" && g.old:
		return status.Error(codes.Unknown, "auth: invalid auth token")
	case token != "":
		return rpctypes.ErrGRPCInvalidAuthToken
	case g.named != nil:
		return g.named
	case g.old:
		return status.Error(codes.Unknown, "auth: user name is empty")
	}

	return rpctypes.ErrGRPCUserEmpty
}

func (g *guard) login(ctx context.Context, req *pb.AuthenticateRequest, res *pb.AuthenticateResponse) error {
	md, _ := metadata.FromOutgoingContext(ctx)
	if g.leaderless && len(md.Get(rpctypes.MetadataRequireLeaderKey)) > 0 {
		return rpctypes.ErrGRPCNoLeader
	}

	if g.hangs {
		<-ctx.Done()
		return ctx.Err()
	}

	time.Sleep(g.loginTime)
	if ctx.Err() != nil {
		return ctx.Err()
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	g.logins++
	switch {
	case g.off:
		return rpctypes.ErrGRPCAuthNotEnabled
	case req.Name != "root" || req.Password != cmp.Or(g.other, rootPassword):
		g.denies()
		return rpctypes.ErrGRPCAuthFailed
	}

	g.valid = fmt.Sprintf("token%d", g.logins)
	res.Token = g.valid
	return nil
}

func (g *guard) count() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.logins
}

func call(ctx context.Context, c *authConn) error {
	return c.Invoke(ctx, "/etcdserverpb.Maintenance/Status", nil, nil)
}

func TestAuthConn(t *testing.T) {
	root, wrong := Credentials{User: "root", Password: rootPassword}, Credentials{User: "root", Password: "a guess"}
	for _, c := range []struct {
		name   string
		guard  *guard
		as     Credentials
		tell   bool
		reason joiner.Reason
		fails  bool
		logins int
	}{
		{name: "no user", tell: true, reason: joiner.AuthRequired, fails: true},
		{name: "root", as: root, tell: true, logins: 1},
		{name: "a wrong password", as: wrong, tell: true, reason: joiner.AuthFailed, fails: true, logins: 1},
		{name: "auth is off", guard: &guard{off: true}, as: root, tell: true},
		{name: "a certificate that may nothing", guard: &guard{named: rpctypes.ErrGRPCPermissionDenied}, tell: true, reason: joiner.AuthRequired, fails: true},
		{name: "a certificate that may nothing, and root", guard: &guard{named: rpctypes.ErrGRPCPermissionDenied}, as: root, tell: true, logins: 1},
		{name: "a certificate of an unknown user, and root", guard: &guard{named: rpctypes.ErrGRPCUserNotFound}, as: root, tell: true, logins: 1},
		{name: "no user, of 3.4", guard: &guard{old: true}, tell: true, reason: joiner.AuthRequired, fails: true},
		{name: "never in the clear", as: root, reason: joiner.AuthFailed, fails: true},
	} {
		if c.guard == nil {
			c.guard = &guard{}
		}
		c.guard.denies = func() {}
		conn := newAuthConn(c.guard, c.as, passwordCheck(c.tell))
		err := call(context.Background(), conn)
		if (err != nil) != c.fails || denialReason(err) != c.reason || c.guard.count() != c.logins {
			t.Errorf("%s: %v (%q) after %d logins, want %q after %d", c.name, err, denialReason(err), c.guard.count(), c.reason, c.logins)
		}
		if err != nil && (strings.Contains(err.Error(), rootPassword) || strings.Contains(err.Error(), wrong.Password)) {
			t.Errorf("%s: the error has the password: %v", c.name, err)
		}
	}
}

// When a token expires, concurrent calls fetch only one new token.
func TestAuthConnRenews(t *testing.T) {
	const callers = 8
	g := &guard{}
	c := newAuthConn(g, Credentials{User: "root", Password: rootPassword}, passwordCheck(true))
	for _, g.old = range []bool{false, true} {
		g.crowd = &sync.WaitGroup{}
		g.crowd.Add(callers)
		var calls sync.WaitGroup
		for range callers {
			calls.Go(func() {
				if err := call(context.Background(), c); err != nil {
					t.Error(err)
				}
			})
		}
		calls.Wait()
		g.valid = "none" // it expired
	}

	if g.count() != 2 {
		t.Errorf("%d logins for 2 tokens", g.count())
	}
}

// The password file may be updated either before the cluster rejects the old password, or at that very moment. In
// both cases, the new password is used.
func TestPasswordIsReadAgain(t *testing.T) {
	for _, inTime := range []bool{true, false} {
		as := inFile(t, rootPassword)
		change := func() { writeFile(t, as.File, "another\n") }
		g := &guard{other: "another", denies: change}
		if inTime {
			change()
		}
		c := newAuthConn(g, as, passwordCheck(true))
		if err := call(t.Context(), c); err != nil {
			t.Errorf("in time %t: %v", inTime, err)
		}
		g.valid, g.denies = "none", func() {} // it expired
		writeFile(t, as.File, "a guess\n")
		if err := call(t.Context(), c); denialReason(err) != joiner.AuthFailed || !isWrongPassword(err) {
			t.Errorf("in time %t, and wrong: %v", inTime, err)
		}
	}
}

// An unreadable or empty file does not replace the password.
func TestUnusablePasswordFile(t *testing.T) {
	as := inFile(t, rootPassword)
	for _, text := range []string{"", "\n", "two\nlines\n"} {
		writeFile(t, as.File, text)
		if got := as.current(); got != as {
			t.Errorf("%q: %q", text, got.Password)
		}
	}
	as.File += "x"
	if got := as.current(); got != as {
		t.Errorf("no file: %q", got.Password)
	}
}

func inFile(t *testing.T, password string) Credentials {
	t.Helper()
	as := Credentials{User: "root", Password: password, File: filepath.Join(t.TempDir(), "password")}
	writeFile(t, as.File, password+"\n")
	return as
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// A login cannot succeed without a quorum, and that failure says nothing about the password. The login
// returns when its context is canceled, even while it waits for another caller with a longer timeout.
func TestAuthConnIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newAuthConn(&guard{hangs: true}, Credentials{User: "root", Password: rootPassword}, passwordCheck(true))
		start := time.Now()
		var calls sync.WaitGroup
		for _, patience := range []time.Duration{time.Hour, time.Second} {
			calls.Go(func() {
				why := fmt.Errorf("%s are over", patience)
				ctx, cancel := context.WithTimeoutCause(t.Context(), patience, why)
				defer cancel()
				if err := call(ctx, c); !errors.Is(err, why) || denialReason(err) != "" || time.Since(start) != patience {
					t.Errorf("after %s: %v (%q), want %v", time.Since(start), err, denialReason(err), why)
				}
			})
			synctest.Wait()
		}

		calls.Wait()
	})
}

func TestCredentialsHideThePassword(t *testing.T) {
	c := Config{As: Credentials{User: "root", Password: rootPassword}}
	for _, format := range []string{"%v", "%+v", "%#v", "%s"} {
		if s := fmt.Sprintf(format, c); strings.Contains(s, rootPassword) {
			t.Errorf("%s: %s", format, s)
		}
	}
}

func TestPasswordAllowed(t *testing.T) {
	for _, c := range []struct {
		client TLSFiles
		url    string
		want   bool
	}{
		{TLSFiles{}, "http://10.0.0.1:2379", false},
		{TLSFiles{}, "https://10.0.0.1:2379", false},
		{TLSFiles{}, "http://10.0.0.2:2379", true}, // two hosts list it
		{TLSFiles{Cert: "cert"}, "https://10.0.0.1:2379", false},
		{TLSFiles{Cert: "cert"}, "https://10.0.0.2:2379", true},
		{TLSFiles{Cert: "cert"}, "http://10.0.0.2:2379", false},
		{TLSFiles{CA: "ca"}, "http://10.0.0.1:2379", false},
		{TLSFiles{CA: "ca"}, "https://10.0.0.1:2379", true},
		{TLSFiles{CA: "ca"}, "http://10.0.0.9:2379", true}, // given by the operator
	} {
		g := &passwordGuard{addrs: newAddressRules(Config{Client: c.client}),
			mayGetPassword: map[endpoint]bool{{clientPort, "http://10.0.0.2:2379"}: true, {clientPort, "https://10.0.0.2:2379"}: true}}
		g.addrs.endpoints = []endpoint{{clientPort, "http://10.0.0.9:2379"}}
		if got := g.check(c.url) == nil; got != c.want {
			t.Errorf("%v, %s: %v", c.client, c.url, got)
		}
	}
}

// passwordCheck returns a function that allows or denies sending the password.
func passwordCheck(may bool) func() error {
	return func() error {
		if may {
			return nil
		}
		return errPlainHTTP
	}
}

// An address may get the password if two hosts list it, but not if only one does.
func TestPasswordForListedAddress(t *testing.T) {
	list := []joiner.Member{
		{ID: 1, PeerURLs: []string{"http://127.0.0.1:1"}, ClientURLs: []string{"http://127.0.0.1:11"}},
		{ID: 2, PeerURLs: []string{"http://127.0.0.2:1"}, ClientURLs: []string{"http://127.0.0.2:11"}},
	}
	asked := endpoint{clientPort, "http://127.0.0.2:11"}
	for _, hosts := range []int{1, 2} {
		a := newTestAPI(t, longTimeout)
		a.conns.credentials = Credentials{User: "root"}
		p := a.newPoll(t.Context(), Where{})
		p.targets.depths[asked] = 0
		for _, m := range list[:hosts] {
			ans := answer{endpoint: endpoint{peerPort, m.PeerURLs[0]}, cluster: 1, list: list}
			p.findings.answers = append(p.findings.answers, ans)
			p.recordTrusted(ans)
		}
		if err := a.password.check(asked.url); (err == nil) != (hosts == 2) {
			t.Errorf("%d hosts: %v", hosts, err)
		}
	}
}

// The password is not sent because of a forged member list. A server that copies the member IDs of a real list, but
// inserts its own address, does not become part of that list. A server that answers at two spellings of its address
// counts as one host.
func TestNoPasswordForForgedList(t *testing.T) {
	member := func(id joiner.ID, host string) joiner.Member {
		return joiner.Member{ID: id, PeerURLs: []string{"http://" + host + ":1"}, ClientURLs: []string{"http://" + host + ":11"}}
	}

	one, two, evil := member(1, "127.0.0.1"), member(2, "127.0.0.2"), member(2, "127.0.0.66")
	said := func(m joiner.Member, list ...joiner.Member) answer {
		return answer{endpoint: endpoint{peerPort, m.PeerURLs[0]}, cluster: 1, list: list}
	}

	names := member(1, "evil.example")
	mapped, dotted := member(1, "[::ffff:127.0.0.66]"), member(1, "127.0.0.66.")
	for name, answers := range map[string][]answer{
		"the IDs of others": {said(one, one, two), said(evil, one, evil)},
		"IPv4 in IPv6":      {said(mapped, mapped, evil), said(evil, mapped, evil)},
		"two names of one":  {said(names, names, evil), said(evil, names, evil)},
		"a dot at the end":  {said(dotted, dotted, evil), said(evil, dotted, evil)},
	} {
		a := newTestAPI(t, longTimeout)
		a.conns.credentials = Credentials{User: "root"}
		p := a.newPoll(t.Context(), Where{})
		a.conns.resolved.recordIP("evil.example:1", &net.TCPAddr{IP: net.ParseIP("127.0.0.66"), Port: 1})
		asked := endpoint{clientPort, evil.ClientURLs[0]}
		p.targets.depths[asked], p.findings.answers = 0, answers
		for _, ans := range answers {
			p.recordTrusted(ans)
		}
		if a.password.check(asked.url) == nil {
			t.Errorf("%s: the password may go to %s", name, asked.url)
		}
	}
}

// The password is sent exactly as it is in the file. If etcd rejects it, the error mentions invisible
// characters.
func TestInvisiblePartOfPassword(t *testing.T) {
	for password, want := range map[string]string{"a b": "", "ab ": "ends with a blank"} {
		as := inFile(t, password).current()
		text := errWrongPassword(as, "is wrong").Error()
		if as.Password != password || strings.Contains(text, as.File+" "+want) != (want != "") {
			t.Errorf("%q is sent as %q: %s", password, as.Password, text)
		}
	}
}

// etcd 3.4 and 3.5 deny a hash, a defragmentation and a snapshot with the differently worded errors of
// their auth store.
func TestDenialsOfTheAuthStore(t *testing.T) {
	allowed := func() error { return nil }
	for _, text := range []string{"auth: user not found", "auth: revision in header is old", "auth: permission denied"} {
		g := &guard{named: status.Error(codes.Unknown, text)}
		if err := call(t.Context(), newAuthConn(g, Credentials{User: "root", Password: rootPassword}, allowed)); err != nil || g.count() != 1 {
			t.Errorf("%s: %v after %d logins", text, err, g.count())
		}
	}
	g := &guard{named: status.Error(codes.Unknown, "auth: user not found")}
	if err := call(t.Context(), newAuthConn(g, Credentials{}, allowed)); denialReason(err) != joiner.AuthRequired {
		t.Errorf("without a user: %v", err)
	}
}
