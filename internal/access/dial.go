package access

import (
	"context"
	"crypto/tls"
	"net"
	"strings"

	"github.com/sttts/elastic-etcd/internal/dial"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// dial connects to a host:port of a member.
func (c *Cluster) dial(ctx context.Context, address string) (net.Conn, error) {
	var d dial.Dialer
	for _, m := range c.Status.Cluster.Members {
		if m.ID == c.Status.Self && m.Health.Reached != "" {
			d.Own = m
		}
	}
	return d.Dial(ctx, address)
}

// handshake checks that an https URL serves with a certificate from the secret. It sends no request.
func (c *Cluster) handshake(ctx context.Context, url string) error {
	address := strings.TrimPrefix(url, "https://")
	conn, err := c.dial(ctx, address)
	if err != nil {
		return err
	}
	defer conn.Close()
	config := c.cas.ClientTLS(secret.Admin())
	config.ServerName, _, _ = net.SplitHostPort(address) // it was dialled, so it has a port
	return tls.Client(conn, config).HandshakeContext(ctx)
}
