package startcheck_test

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/preflight"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
)

const (
	clientTLS = "LISTEN_CLIENT_URLS=https://@:2379 CERT_FILE=both.pem KEY_FILE=both.key TRUSTED_CA_FILE=ca.pem "
	peerTLS   = "LISTEN_PEER_URLS=https://@:2380 PEER_CERT_FILE=both.pem PEER_KEY_FILE=both.key PEER_TRUSTED_CA_FILE=ca.pem "
	yamlStart = "name: n1\ndata-dir: own/data\nlisten-client-urls: http://@:2379\n"
	yamlPlain = yamlStart + "listen-peer-urls: http://@:2380\n"
	yamlTLS   = yamlStart + "listen-peer-urls: https://@:2380\npeer-transport-security:\n  cert-file: both.pem\n  trusted-ca-file: ca.pem\n"
)

// starts are the test cases. Each is a list of settings in the format of host.set, or the text of a configuration file.
// They have no expected result, because the real etcd decides whether they work.
var starts = map[string]string{
	"plain": "",
	"TLS":   clientTLS + peerTLS,

	"key of root":                clientTLS + "KEY_FILE=root.key",
	"key of a group":             clientTLS + "KEY_FILE=group.key",
	"key in a closed directory":  peerTLS + "PEER_KEY_FILE=closed/both.key",
	"link to a closed directory": peerTLS + "PEER_KEY_FILE=link.key",
	"key missing":                clientTLS + "KEY_FILE=missing.key",
	"key is a directory":         clientTLS + "KEY_FILE=own",
	"key of another certificate": clientTLS + "KEY_FILE=server.key",
	"key not set":                clientTLS + "KEY_FILE=",
	"key and certificate in one": clientTLS + "KEY_FILE=all.pem CERT_FILE=all.pem",
	"CA missing":                 clientTLS + "TRUSTED_CA_FILE=missing.pem",
	"CA empty":                   "PEER_TRUSTED_CA_FILE=empty",
	"CA with a key":              peerTLS + "PEER_TRUSTED_CA_FILE=all.pem",
	"no CA":                      peerTLS + "PEER_TRUSTED_CA_FILE=",

	"client files unused":          "CERT_FILE=missing.pem KEY_FILE=root.key TRUSTED_CA_FILE=missing.pem CLIENT_CERT_AUTH=true",
	"peer files unused":            peerTLS + "LISTEN_PEER_URLS=http://@:2380",
	"peer files unused, missing":   "PEER_CERT_FILE=missing.pem PEER_KEY_FILE=missing.key",
	"peer CA unused, missing":      "PEER_TRUSTED_CA_FILE=missing.pem",
	"peer key alone":               "PEER_KEY_FILE=both.key",
	"https without certificate":    "LISTEN_CLIENT_URLS=https://@:2379",
	"peer https without one":       "LISTEN_PEER_URLS=https://@:2380",
	"metrics https without one":    "LISTEN_METRICS_URLS=https://@:2381",
	"metrics https with a bad key": "LISTEN_METRICS_URLS=https://@:2381 CERT_FILE=both.pem KEY_FILE=root.key",
	"auto-tls":                     "LISTEN_CLIENT_URLS=https://@:2379 LISTEN_PEER_URLS=https://@:2380 --auto-tls PEER_AUTO_TLS=1 PEER_TRUSTED_CA_FILE=missing.pem",
	"auto-tls beside a bad key":    peerTLS + "PEER_AUTO_TLS=true PEER_KEY_FILE=root.key",

	"pair for calls":          peerTLS + "PEER_CERT_FILE=server.pem PEER_KEY_FILE=server.key PEER_CLIENT_CERT_FILE=client.pem PEER_CLIENT_KEY_FILE=client.key",
	"pair for calls, missing": peerTLS + "PEER_CLIENT_CERT_FILE=missing.pem PEER_CLIENT_KEY_FILE=client.key",
	"pair for calls, half":    clientTLS + "CLIENT_CERT_FILE=client.pem",
	"pair for calls, unused":  "PEER_CLIENT_CERT_FILE=missing.pem",
	"CRL":                     clientTLS + peerTLS + "PEER_CRL_FILE=crl.der CLIENT_CRL_FILE=crl.der",
	"CRL as PEM":              peerTLS + "PEER_CRL_FILE=crl.pem",
	"CRL missing":             peerTLS + "PEER_CRL_FILE=missing.crl",
	"client CRL missing":      clientTLS + "CLIENT_CRL_FILE=missing.crl",
	"CRL unused":              peerTLS + "PEER_TRUSTED_CA_FILE= PEER_CRL_FILE=missing.crl CLIENT_CRL_FILE=missing.crl",
	"allowed CN":              peerTLS + "PEER_CERT_ALLOWED_CN=member",
	"allowed CN and host":     peerTLS + "PEER_CERT_ALLOWED_CN=member PEER_CERT_ALLOWED_HOSTNAME=n1",
	"both allowed, unused":    "PEER_CERT_ALLOWED_CN=member PEER_CERT_ALLOWED_HOSTNAME=n1",
	"skip SAN by variable":    peerTLS + "PEER_SKIP_CLIENT_SAN_VERIFICATION=true",
	"skip SAN by flag":        peerTLS + "--peer-skip-client-san-verification",
	"skip SAN by old flag":    peerTLS + "--experimental-peer-skip-client-san-verification",
	"TLS 1.3":                 peerTLS + "TLS_MIN_VERSION=TLS1.3 TLS_MAX_VERSION=TLS1.3",
	"TLS 1.1":                 "TLS_MIN_VERSION=TLS1.1",
	"TLS versions crossed":    "TLS_MIN_VERSION=TLS1.3 TLS_MAX_VERSION=TLS1.2",
	"suites":                  peerTLS + "TLS_MAX_VERSION=TLS1.2 CIPHER_SUITES=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305,TLS_RSA_WITH_RC4_128_SHA",
	"suites of OpenSSL":       "CIPHER_SUITES=ECDHE-RSA-AES128-GCM-SHA256",
	"suites with a blank":     "CIPHER_SUITES=TLS_AES_128_GCM_SHA256,~TLS_AES_256_GCM_SHA384",
	"suites with TLS 1.3":     "TLS_MIN_VERSION=TLS1.3 CIPHER_SUITES=TLS_AES_128_GCM_SHA256",

	"listen at a name":        "LISTEN_PEER_URLS=http://n1.invalid:2380",
	"listen without a host":   "LISTEN_PEER_URLS=http://:2380",
	"listen without a port":   "LISTEN_PEER_URLS=http://@",
	"listen without a scheme": "LISTEN_CLIENT_URLS=@:2379",
	"listen with a slash":     "LISTEN_CLIENT_URLS=http://@:2379/",
	"listen with a comma":     "LISTEN_CLIENT_URLS=http://@:2379,",
	"listen with a blank":     "LISTEN_CLIENT_URLS=http://@:2379,~http://localhost:0",
	"listen at a high port":   "LISTEN_PEER_URLS=http://@:72380",
	"listen elsewhere":        "LISTEN_PEER_URLS=http://@:2380,http://203.0.113.77:2380",
	"advertise nothing":       "ADVERTISE_CLIENT_URLS=",
	"advertise a name":        "ADVERTISE_CLIENT_URLS=https://n1.invalid:2379",
	"advertise no host":       "ADVERTISE_CLIENT_URLS=http://:2379",

	"flag and variable":     "--snapshot-count=5000 SNAPSHOT_COUNT=5000",
	"unknown flag":          "--snapshot-cuont=5000",
	"unknown variable":      "SNAPSHOT_CUONT=5000",
	"flag of old minors":    "--enable-v2",
	"switch with a word":    "--pre-vote true",
	"switch set to yes":     "CLIENT_CERT_AUTH=yes",
	"number with a unit":    "QUOTA_BACKEND_BYTES=8GB",
	"negative number":       "--quota-backend-bytes -1",
	"slow heartbeat":        "HEARTBEAT_INTERVAL=250",
	"fitting heartbeat":     "HEARTBEAT_INTERVAL=20 ELECTION_TIMEOUT=100",
	"long election":         "ELECTION_TIMEOUT=50001",
	"retention":             "AUTO_COMPACTION_MODE=periodic AUTO_COMPACTION_RETENTION=24",
	"retention in days":     "AUTO_COMPACTION_RETENTION=1d",
	"compaction mode":       "AUTO_COMPACTION_MODE=daily",
	"log level":             "LOG_LEVEL=WARN",
	"log level unknown":     "LOG_LEVEL=verbose",
	"old logger":            "LOGGER=capnslog",
	"log file":              "LOGGER=zap LOG_OUTPUTS=stderr,own/etcd.log",
	"log file of root":      "LOGGER=zap LOG_OUTPUTS=etcd.log",
	"log directory missing": "LOGGER=zap LOG_OUTPUTS=own/log/etcd.log",
	"log URL":               "LOGGER=zap LOG_OUTPUTS=file:///missing/etcd.log",
	"log discarded":         "LOGGER=zap LOG_OUTPUTS=/dev/null,own/log/etcd.log",
	"log rotated":           "LOGGER=zap LOG_OUTPUTS=own/log/etcd.log ENABLE_LOG_ROTATION=true",
	"socket in a root's":    "LISTEN_METRICS_URLS=unix://metrics:0",
	"socket dir missing":    "LISTEN_CLIENT_HTTP_URLS=unix://own/missing/socket",
	"socket path long":      "LISTEN_CLIENT_HTTP_URLS=unix://own/" + strings.Repeat("s", 104),
	"token key":             "AUTH_TOKEN=jwt,sign-method=ES256,priv-key=both.key",
	"token key of root":     "AUTH_TOKEN=jwt,sign-method=ES256,priv-key=root.key",

	"data dir of root":          "DATA_DIR=open",
	"data dir made by us":       "DATA_DIR=open/etcd/data",
	"data dir out of reach":     "DATA_DIR=closed/data",
	"data dir is a file":        "DATA_DIR=both.key",
	"member of root":            "DATA_DIR=own/restored",
	"WAL dir":                   "WAL_DIR=own/wal",
	"WAL dir made by us":        "WAL_DIR=open/etcd/wal",
	"WAL dir in a root's":       "WAL_DIR=open/wal",
	"own WAL dir in a root's":   "WAL_DIR=open/own",
	"file":                      yamlPlain + "heartbeat-interval: 50\ngrpc-keepalive-timeout: 20000000000\nunknown: 1\n",
	"file with TLS":             yamlTLS + "  key-file: both.key\npeer-crl-file: missing.crl\n",
	"file with a key of root":   yamlTLS + "  key-file: root.key\n",
	"file with a bad URL":       yamlStart + "listen-peer-urls: http://@\n",
	"file with a slow beat":     yamlPlain + "heartbeat-interval: 500\n",
	"file with suites":          yamlPlain + "cipher-suites: [TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]\nlog-outputs: [stderr]\n",
	"file with a bad suite":     yamlPlain + "cipher-suites: [AES]\n",
	"file with a flag's format": yamlPlain + "peer-cert-file: missing.pem\n",
}

// addFiles makes the files that starts names.
func (h *host) addFiles(ca *authority) {
	key, err := os.ReadFile(h.dir + "/both.key")
	must(h.t, err)
	cert, err := os.ReadFile(h.dir + "/both.pem")
	must(h.t, err)
	h.mkdir("closed", 0, 0o700)
	h.mkdir("open", 0, 0o755)
	h.mkdir("open/own", nobody, 0o700)
	h.mkdir("own/restored", nobody, 0o700)
	h.mkdir("own/restored/member", 0, 0o700)
	h.write("root.key", key, 0, 0, 0o600)
	h.write("group.key", key, 0, tlsGroup, 0o640)
	h.write("closed/both.key", key, nobody, 0, 0o644)
	h.write("all.pem", slices.Concat(cert, key, ca.pem()), nobody, 0, 0o600)
	h.write("empty", nil, 0, 0, 0o644)
	h.write("crl.der", ca.crl(h.t), 0, 0, 0o644)
	h.write("crl.pem", encode("X509 CRL", ca.crl(h.t)), 0, 0, 0o644)
	must(h.t, os.Symlink("closed/both.key", h.dir+"/link.key"))
}

// each runs every row on one minor version of etcd, selected by the row's name. "make versions" runs it on all of them.
func each(t *testing.T, rows map[string]string, run func(t *testing.T, version, settings string)) {
	for name, settings := range rows {
		for _, version := range etcds.Some(name, etcds.Since("3.4")...) {
			if !strings.HasPrefix(version, "2.") {
				t.Run(name+"/"+version, func(t *testing.T) { slots.Parallel(t); run(t, version, settings) })
			}
		}
	}
}

// TestStartCheck verifies that the check reports a problem if, and only if, etcd exits or rejects every caller.
func TestStartCheck(t *testing.T) {
	ca := newAuthority(t)
	each(t, starts, func(t *testing.T, version, settings string) {
		h := newHost(t, version, ca)
		h.addFiles(ca)
		if strings.Contains(settings, "\n") {
			h.write("etcd.yml", []byte(strings.ReplaceAll(settings, "@", h.ip)), 0, 0, 0o644)
			settings = "--config-file=etcd.yml"
		}

		h.set(settings)
		e, _ := h.etcd()
		problems := e.Check(t.Context(), h.program)
		if len(problems) == 0 {
			must(t, e.Owner().MakeDirs(e.DataDir, e.WALDir))
		}

		s := h.start()
		works := s.outcome(t, func() bool { return h.answers("2379", "/health") && h.answers("2380", "/version") }, "missing.crl: no such file", "malformed crl")
		if works != (len(problems) == 0) || slices.ContainsFunc(problems, func(p startcheck.Problem) bool { return p.Uncertain }) {
			log := s.String()
			t.Errorf("etcd works: %t, and the check finds %+v\n%s", works, problems, log[max(0, len(log)-700):])
		}

		t.Log(problems)
	})
}

const serverOnly = peerTLS + "PEER_CERT_FILE=server.pem PEER_KEY_FILE=server.key "

// TestPeerCertificates verifies that the check reports a problem if, and only if, two members with these settings
// reject each other.
func TestPeerCertificates(t *testing.T) {
	ca := newAuthority(t)
	each(t, map[string]string{
		"one for both":                 peerTLS,
		"server only":                  serverOnly,
		"server only, no CA":           serverOnly + "PEER_TRUSTED_CA_FILE=",
		"server only, system's CAs":    serverOnly + "PEER_TRUSTED_CA_FILE= PEER_CLIENT_CERT_AUTH=true",
		"a pair for calls":             serverOnly + "PEER_CLIENT_CERT_FILE=client.pem PEER_CLIENT_KEY_FILE=client.key",
		"a server's pair for calls":    peerTLS + "PEER_CLIENT_CERT_FILE=server.pem PEER_CLIENT_KEY_FILE=server.key",
		"a client's pair for the port": peerTLS + "PEER_CERT_FILE=client.pem PEER_KEY_FILE=client.key",
	}, func(t *testing.T, version, settings string) {
		a, b := newHost(t, version, ca), newHost(t, version, ca)
		var s *server
		for name, h := range map[string]*host{"a": a, "b": b} {
			h.set(settings + " NAME=" + name + " INITIAL_ADVERTISE_PEER_URLS=https://@:2380 INITIAL_CLUSTER=a=https://" + a.ip + ":2380,b=https://" + b.ip + ":2380")
			s = h.start("SSL_CERT_FILE=ca.pem")
		}

		e, conf := a.etcd()
		own := preflight.Files{CA: conf.Path("peer-trusted-ca-file"), Cert: conf.Path("peer-cert-file"), Key: conf.Path("peer-key-file")}
		faults, _ := e.Certificate(own, []string{conf.Get("initial-advertise-peer-urls")}, a.program.Version, time.Now())
		works := s.outcome(t, func() bool { return strings.Contains(s.String(), "ready to serve client requests") }, "incompatible key usage", "bad certificate")
		if works != (len(faults) == 0) {
			t.Errorf("the members work: %t, and the check finds %v", works, faults)
		}
	})
}
