package machine

import (
	"bytes"
	"context"
	"net"
	"runtime"
)

// Start runs a program of the test machine on the site's network, which is cheaper than booting a machine.
// The program can listen at addr, which no machine may have. Its connections come from the first such
// address.
func (s *Site) Start(addr string, argv ...string) {
	s.t.Helper()
	s.must(s.net.run("ip addr add " + addr + "/24 dev switch"))
	var out bytes.Buffer
	cmd := nsenter(s.net.holder.Process.Pid, "-n").command(argv...)
	cmd.Stdout, cmd.Stderr = &out, &out
	s.must(s.starter.start(cmd))
	s.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		s.t.Logf("%s: processor time: %s", addr, cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())
		if cmd.ProcessState.Exited() { // it exited by itself, before the signal
			s.t.Logf("%s exited with this output:\n%s", addr, out.Bytes()[max(0, out.Len()-2000):])
		}
	})
}

// Dial connects this process to a TCP port on the network. It works only after Start or Listen has added an address.
func (s *Site) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return dialFrom(ctx, s.net.holder.Process.Pid, addr)
}

// Dial connects this process to a TCP port as a program on the machine would, so it also reaches its loopback address.
func (m *Machine) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return dialFrom(ctx, m.pid, addr)
}

func dialFrom(ctx context.Context, pid int, addr string) (conn net.Conn, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // the thread ends with the goroutine
		if err = enterNetwork(pid); err == nil {
			conn, err = new(net.Dialer).DialContext(ctx, "tcp", addr)
		}
	}()
	<-done
	return conn, err
}
