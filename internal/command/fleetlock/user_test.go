package fleetlock

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"syscall"
	"testing"
)

// dialAs connects as another user. The kernel assigns a socket to the file system user ID of the thread that creates
// it.
func dialAs(uid int) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		if err := syscall.Setfsuid(uid); err != nil {
			return nil, err
		}
		defer syscall.Setfsuid(os.Getuid())
		return new(net.Dialer).DialContext(ctx, network, address)
	}
}

func TestOnlyServicesMayAsk(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("needs root, to connect as other users")
	}

	s := httptest.NewServer(onlyServices(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	defer s.Close()
	for uid, want := range map[int]int{0: 200, 990: 200, 1000: 403, 61200: 200, 65534: 403} {
		client := http.Client{Transport: &http.Transport{DialContext: dialAs(uid)}}
		r, err := client.Get(s.URL)
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
		if r.StatusCode != want {
			t.Errorf("user %d: %s", uid, r.Status)
		}
		client.CloseIdleConnections()
	}
}

// The kernel lists a socket that its client has closed as owned by root.
func TestUserOfClient(t *testing.T) {
	for _, address := range []string{"127.0.0.1:0", "[::1]:0"} {
		l, err := net.Listen("tcp", address)
		if err != nil {
			t.Logf("NOT TESTED: %v", err) // without IPv6
			continue
		}
		defer l.Close()
		client, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		r := httptest.NewRequest(http.MethodPost, "/", nil)
		r = r.WithContext(context.WithValue(t.Context(), http.LocalAddrContextKey, l.Addr()))
		r.RemoteAddr = client.LocalAddr().String()
		if uid, err := userOfClient(r); err != nil || uid != uint64(os.Getuid()) {
			t.Errorf("%s, open: user %d, %v", address, uid, err)
		}
		client.Close()
		if uid, err := userOfClient(r); err == nil {
			t.Errorf("%s, closed: user %d", address, uid)
		}
	}
}
