package security

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestRejectedPeerCertificate configures a member with each of the settings that make etcd reject a peer. A new host
// must be refused with that cause, and its etcd must really fail to connect.
func TestRejectedPeerCertificate(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			lab, stranger := cluster.New(t), cluster.New(t)
			lab.Secure()
			stranger.Secure()
			member, fresh := lab.Host(version), lab.Host(version)
			s := &scenario.Scenario{T: t, Lab: lab, ListFlags: slices.Concat([]string{scenario.EndpointsFlag([]*cluster.Host{member}), "-cluster-size=3"}, scenario.TLSFlags(lab.ClientCerts()))}
			lab.Found(member)
			from, until := time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
			own := fresh.Certs()
			foreign := stranger.DatedCerts("foreign", from, until, fresh.Addr, "127.0.0.1")
			foreign.CA = joinFiles(t, own.CA, foreign.CA)
			for _, c := range []struct {
				member []string
				certs  cluster.Certs
				cause  string
			}{
				{[]string{"--peer-cert-allowed-cn=" + member.Name}, own, "--peer-cert-allowed-cn"},
				{[]string{"--peer-cert-allowed-cn=" + member.Name, "--tls-max-version=TLS1.2"}, own, "--peer-cert-allowed-cn"},
				{[]string{"--peer-cert-allowed-hostname=" + member.Addr}, own, "--peer-cert-allowed-hostname"},
				{[]string{"--peer-crl-file=" + revocationOf(t, own)}, own, "--peer-crl-file"},
				{nil, foreign, "--peer-trusted-ca-file"},
				{nil, lab.DatedCerts("no-source", from, until, fresh.Addr), "connects from 127.0.0.1"},
			} {
				member.Kill()
				member.Start(append(member.IdentityFlags(), append(c.member, "--heartbeat-interval=20", "--election-timeout=100")...)...)
				lab.WaitHealthy(1, member)
				s.WantSameMembers(member, func() {
					r := s.Elastic(fresh, peerFlags(c.certs)...)
					s.Want(r, 78, "peer-certificate")
					if !strings.Contains(r.Stderr, c.certs.Cert) || !strings.Contains(r.Stderr, c.cause) {
						t.Errorf("with %q, want the certificate and %s: %s", c.member, c.cause, r)
					}
				})
				wantNoPeer(t, fresh, member, c.certs)
			}

			// The member trusts a second CA, which the new host needs only for its own certificate.
			member.Kill()
			member.Start(append(member.IdentityFlags(), "--peer-trusted-ca-file="+foreign.CA)...)
			lab.WaitHealthy(1, member)
			foreign.CA = own.CA
			r := s.Elastic(fresh, peerFlags(foreign)...)
			s.Want(r, 0, "join-listed")
			fresh.StartWith(r.Stdout, cluster.PeerCertFlags(foreign)...)
			s.WantExit(s.Command("promote", fresh, peerFlags(own)...).Wait(), 0, "promote-done")
			lab.WaitHealthy(2, member, fresh)
		})
	}
}

// wantNoPeer checks that an etcd with these certificates gets no answer from the member.
func wantNoPeer(t *testing.T, h, member *cluster.Host, certs cluster.Certs) {
	t.Helper()
	before := len(h.Log())
	h.Start(slices.Concat(h.IdentityFlags(), cluster.PeerCertFlags(certs), []string{
		"--data-dir=" + t.TempDir(), "--initial-cluster-state=existing", "--initial-cluster=" + cluster.InitialCluster(member, h),
	})...)
	if h.WaitExit(); !strings.Contains(h.Log()[before:], "cannot fetch cluster info from peer urls") {
		t.Errorf("etcd reached the member with %s:\n%s", certs.Cert, h.Log()[before:])
	}
}

func peerFlags(c cluster.Certs) []string {
	return []string{"-peer-trusted-ca-file=" + c.CA, "-peer-cert-file=" + c.Cert, "-peer-key-file=" + c.Key}
}

// revocationOf writes a CRL that revokes a certificate. etcd does not check who signed the CRL.
func revocationOf(t *testing.T, c cluster.Certs) string {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(c.Cert, c.Key)
	if err != nil {
		t.Fatal(err)
	}

	issuer := &x509.Certificate{KeyUsage: x509.KeyUsageCRLSign, SubjectKeyId: []byte{1}}
	revoked := []x509.RevocationListEntry{{SerialNumber: pair.Leaf.SerialNumber, RevocationTime: time.Now()}}
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(time.Hour), RevokedCertificateEntries: revoked}
	der, err := x509.CreateRevocationList(rand.Reader, list, issuer, pair.PrivateKey.(*ecdsa.PrivateKey))
	if err != nil {
		t.Fatal(err)
	}

	return tempFileOf(t, der)
}

// joinFiles concatenates files, and returns the path of the result.
func joinFiles(t *testing.T, files ...string) string {
	t.Helper()
	var all []byte
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, content...)
	}
	return tempFileOf(t, all)
}

func tempFileOf(t *testing.T, content []byte) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// TestBareAddressesWithTLS finds a cluster by addresses without a scheme, from a host that has no
// peer URL of its own, and from one whose peers use no TLS.
func TestBareAddressesWithTLS(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			lab := cluster.New(t)
			lab.Secure()
			secure, plainPeer := lab.Host(version), lab.Host(version)
			lab.Found(secure)
			peer := "http://" + plainPeer.Addr + ":2380"
			plainPeer.Start("--name=n", "--data-dir="+plainPeer.DataDir, "--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer, "--initial-cluster=n="+peer)
			lab.WaitFor("the member with a plain peer port", serves(plainPeer))
			for _, args := range [][]string{
				{"status", "-endpoints=" + secure.Addr},
				{"status", "-endpoints=" + secure.Addr + ":2379"},
				{"status", "-discovery-command=echo " + secure.Addr},
				{"status", "-discovery-command=echo " + plainPeer.Addr},
				{"status", "-discovery-command=echo " + plainPeer.Addr, "-initial-advertise-peer-urls=http://" + lab.Addr() + ":2380"},
			} {
				if r := lab.Elastic(append(args, scenario.TLSFlags(lab.ClientCerts())...)...); r.Code != 3 { // a single member tolerates no failure
					t.Errorf("%q: %s", args, r)
				}
			}

			save := []string{"snapshot", "save", "--dir=" + t.TempDir(), "-discovery-command=echo " + secure.Addr}
			if r := lab.Elastic(append(save, scenario.TLSFlags(lab.ClientCerts())...)...); r.Code != 0 {
				t.Errorf("snapshot save: %s", r)
			}
		})
	}
}
