// Package etcdauth manages etcd's authentication in a cluster that has a secret. It decides when to enable auth and
// enables it, and it gives each application an etcd user, a role and a client certificate. The auth and client
// commands are built on it. Package secret signs the certificates.
//
// The secret is what the hosts of a cluster share to derive a CA from it. That CA issues the certificates of the
// members and of the applications, and the admin certificate, with which this package logs in as etcd's user root. A
// rotation replaces the secret, and a host has more than one CA while it lasts.
//
// A client is an application with its etcd user. It is of one of three kinds:
//
//   - By default, it logs in with a password. Its certificate has no common name, because the JSON gateway rejects one
//     that has.
//   - With NoPassword, it logs in by the common name of its certificate, which works only over gRPC.
//   - With MetricsOnly, it cannot log in, and uses its certificate only to read /metrics.
package etcdauth

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Cluster is a connection to one voter, as etcd's user root.
type Cluster struct {
	Status joiner.Status
	// PeerNames are the common names that this host's etcd admits at its peer port.
	PeerNames []string
	// GroupMinimum is the smallest size of an auto-scaling group, according to its token.
	GroupMinimum int

	cas       secret.CAs
	client    *clientv3.Client
	voterCert atomic.Pointer[x509.Certificate]
}

// maxAnswer is the maximum size of a response in bytes. The largest responses are a page of keys and the list of
// users.
const maxAnswer = 32 << 20

// Dial connects to a cluster that has a quorum. The caller must call Close.
func Dial(s joiner.Status, cas secret.CAs) (*Cluster, error) {
	url := voterURL(s.Cluster)
	if url == "" {
		return nil, exit.Refused(advice.Errorf("no voter of cluster %s answers at an https client URL: "+
			"run `elastic-etcd status` to see the progress of the migration to the secret", s.Cluster.ID))
	}

	c := &Cluster{Status: s, cas: cas}
	config := cas.ClientTLS(secret.Admin())
	config.VerifyConnection = func(state tls.ConnectionState) error {
		c.voterCert.Store(state.PeerCertificates[0])
		return nil
	}

	var err error
	c.client, err = clientv3.New(etcdconn.Config(url, config, etcdconn.NewDialer(s).Dial, maxAnswer))
	if err != nil {
		return nil, exit.NotNow(fmt.Errorf("connect to %s: %w", url, err))
	}

	return c, nil
}

// Close closes the connection.
func (c *Cluster) Close() { c.client.Close() }

// voterURL returns a client URL of a voter that answers. It prefers a voter with etcd 3.4, because during an upgrade
// only such a member can set a password safely (see checkPasswordIsSafe). Its second preference is the leader.
func voterURL(c joiner.Cluster) (url string) {
	best := -1
	for _, m := range c.Members {
		urls := secureURLs(m)
		if m.Learner || m.Health.Reached == "" || len(urls) == 0 {
			continue
		}
		rank := 0
		if isBefore35(m.Version) {
			rank += 2
		}
		if m.ID == c.Leader {
			rank++
		}
		if rank > best {
			best, url = rank, urls[max(0, slices.Index(urls, m.Health.Reached))]
		}
	}

	return url
}

func secureURLs(m joiner.Member) []string {
	return filter.Drop(m.ClientURLs, func(url string) bool { return !strings.HasPrefix(url, "https://") })
}

// Endpoints returns the https client URLs of the voters. Learners are omitted, because they do not serve applications.
func Endpoints(c joiner.Cluster) (urls []string) {
	for _, m := range c.Members {
		if !m.Learner {
			urls = append(urls, secureURLs(m)...)
		}
	}
	slices.Sort(urls)
	return urls
}

const (
	attempts       = 4
	attemptTimeout = 5 * time.Second
)

// retry calls work until it succeeds, a few times at most, because a request can fail during an election or while
// another host changes the users. work must be idempotent. An error with an exit code is not retried.
func retry(ctx context.Context, what string, work func(context.Context) error) error {
	for attempt := 1; ; attempt++ {
		limited, cancel := context.WithTimeout(ctx, attemptTimeout)
		err := work(limited)
		cancel()
		if err == nil || errors.As(err, new(*exit.Error)) {
			return err
		}
		if attempt < attempts {
			sleep.For(ctx, 250*time.Millisecond)
		}
		switch {
		case attempt < attempts && ctx.Err() == nil:
			continue
		case isEtcdError(err, rpctypes.ErrPermissionDenied, rpctypes.ErrUserEmpty):
			return exit.Refused(fmt.Errorf("%s: %w: the member does not accept the admin certificate as a login for the user root, "+
				"which requires etcd's --client-cert-auth", what, err))
		default:
			return exit.NotNow(fmt.Errorf("%s: %w: run the command again", what, err))
		}
	}
}

// isEtcdError reports whether etcd answered with one of these errors.
func isEtcdError(err error, known ...error) bool {
	return err != nil && slices.ContainsFunc(known, func(k error) bool { return errors.Is(rpctypes.Error(err), k) })
}

// ignoreErrors returns err unless it is one of the known errors, which typically mean that the work is already done.
func ignoreErrors(err error, known ...error) error {
	if isEtcdError(err, known...) {
		return nil
	}
	return err
}

func (c *Cluster) authIsOn(ctx context.Context) (bool, error) {
	return etcdconn.AuthIsOn(ctx, pb.NewAuthClient(c.client.ActiveConnection()), len(membersThatMayRun34(c.Status.Cluster)) > 0)
}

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
