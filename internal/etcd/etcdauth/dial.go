package etcdauth

import (
	"context"
	"crypto/tls"
	"net"
	"strings"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconn"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// handshake checks that an https URL serves with a certificate from the secret. It sends no request.
func (c *Cluster) handshake(ctx context.Context, url string) error {
	address := strings.TrimPrefix(url, "https://")
	conn, err := etcdconn.NewDialer(c.Status).Dial(ctx, address)
	if err != nil {
		return err
	}
	defer conn.Close()
	config := c.cas.ClientTLS(secret.Admin())
	config.ServerName, _, _ = net.SplitHostPort(address) // it was dialled, so it has a port
	return tls.Client(conn, config).HandshakeContext(ctx)
}
