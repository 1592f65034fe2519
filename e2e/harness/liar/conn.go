package liar

import (
	"crypto/tls"
	"net"
	"time"
)

// speaking is a listener that applies the story's TLS configuration and speed.
type speaking struct {
	net.Listener
	story Story
}

// Accept implements net.Listener.
func (l speaking) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if l.story.Drip > 0 {
		c = dripping{c, l.story.Drip}
	}
	if l.story.TLS != nil {
		c = tls.Server(c, l.story.TLS)
	}
	return c, nil
}

// dripping sends one byte at a time.
type dripping struct {
	net.Conn
	every time.Duration
}

// Write implements net.Conn.
func (c dripping) Write(b []byte) (n int, err error) {
	for i := range b {
		time.Sleep(c.every)
		if _, err := c.Conn.Write(b[i : i+1]); err != nil {
			return i, err
		}
	}
	return len(b), nil
}

// Certificate returns the TLS configuration of a server with this certificate. It
// accepts all clients.
func Certificate(certFile, keyFile string) (*tls.Config, error) {
	pair, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		return nil, err
	}
	return &tls.Config{Certificates: []tls.Certificate{pair}, NextProtos: []string{"h2", "http/1.1"}}, nil
}
