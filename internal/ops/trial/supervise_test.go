package trial

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/internal/sys/account"
)

// notifySocketOf returns a socket on which etcd has reported that it is ready, or has not.
func notifySocketOf(t *testing.T, isReady bool) net.PacketConn {
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { socket.Close() })

	if isReady {
		_, err = socket.WriteTo([]byte("READY=1"), socket.LocalAddr())
		must(t, err)
	}
	return socket
}

func TestHowEtcdEnds(t *testing.T) {
	for name, c := range map[string]struct {
		script      string
		isReady     bool
		reason, err string
	}{
		"it serves":         {script: "exec sleep 60", isReady: true},
		"it panics":         {script: `echo "panic: $WHY" >&2; exit 2`, reason: "panic: bad level"},
		"it logs to a file": {script: `echo "panic: $WHY" >log0; exit 2`, reason: "panic: bad level"},
		"it exits silently": {script: `test -n "$NOTIFY_SOCKET"`, reason: "exit status 0"},
		"it is killed":      {script: "kill -9 $$", err: "etcd was ended by a signal: killed"},
	} {
		t.Run(name, func(t *testing.T) {
			p := plan{Program: "/bin/sh", Dir: t.TempDir(),
				Args: []string{"-c", c.script},
				Env:  []string{"WHY=bad level"}}

			reason, err := p.runEtcd(t.Context(), p.Dir, notifySocketOf(t, c.isReady), nil)

			if reason != c.reason {
				t.Errorf("reason = %q, want %q", reason, c.reason)
			}
			if want := cmp.Or(c.err, "<nil>"); fmt.Sprint(err) != want {
				t.Errorf("error = %v, want %s", err, want)
			}
		})
	}
}

func TestEtcdThatHangsHasNotServed(t *testing.T) {
	ctx, timeOut := context.WithCancel(t.Context())
	defer timeOut()
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { timeOut() }))
	defer server.Close()
	p := plan{Program: "sleep", Clients: []string{server.Listener.Addr().String()},
		Args: []string{"60"}}

	_, err := p.runEtcd(ctx, t.TempDir(), notifySocketOf(t, true), nil)

	if !strings.Contains(fmt.Sprint(err), "neither served nor exited") {
		t.Errorf("error = %v, want a timeout", err)
	}
}

func TestOnlyASecondConnectionProvesService(t *testing.T) {
	for _, exits := range []bool{false, true} {
		server := httptest.NewUnstartedServer(nil)
		server.Config.Handler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			if exits {
				server.Listener.Close()
			}
		})
		server.Start()
		t.Cleanup(server.Close)
		p := plan{Clients: []string{server.Listener.Addr().String()}}

		if serves := p.awaitService(t.Context(), notifySocketOf(t, true)); serves == exits {
			t.Errorf("etcd exits at the first request: %t; it serves = %t, want %t", exits, serves, !exits)
		}
	}
}

func TestFilesBelongToEtcdAlone(t *testing.T) {
	dir := t.TempDir()
	p := plan{User: account.Account{UID: cmp.Or(os.Geteuid(), nobody.UID), GID: os.Getegid()}, Certificates: map[string][]byte{"key": nil}}

	must(t, p.writeFiles(dir, ""))

	for _, name := range []string{".", "key", configName} {
		info, err := os.Stat(filepath.Join(dir, name))
		must(t, err)
		if !info.IsDir() && info.Mode() != 0o600 {
			t.Errorf("mode of %s = %04o, want 0600", name, info.Mode())
		}
		if owner := int(info.Sys().(*syscall.Stat_t).Uid); owner != p.User.UID {
			t.Errorf("owner of %s = %d, want %d", name, owner, p.User.UID)
		}
	}
}
