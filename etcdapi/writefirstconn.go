package etcdapi

import (
	"net"
	"sync"
)

// writeFirstConn blocks reads until the first write. A gRPC server sends data before it has received a
// request, and net/http would treat that as an unsolicited response and write it to the standard log.
type writeFirstConn struct {
	net.Conn
	written chan struct{}
	once    sync.Once
}

func (c *writeFirstConn) Read(p []byte) (int, error) {
	<-c.written
	return c.Conn.Read(p)
}

func (c *writeFirstConn) Write(p []byte) (int, error) {
	c.once.Do(func() { close(c.written) })
	return c.Conn.Write(p)
}

func (c *writeFirstConn) Close() error {
	c.once.Do(func() { close(c.written) })
	return c.Conn.Close()
}
