package patroni

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

const checkPassword = "s3cret-of-patroni"

// checkCase is a configuration, with the causes that client check must name for a current and an old Patroni.
type checkCase struct {
	name, config string // "---" separates the files of a directory
	current, old string // "" if it passes
	env          string
}

func both(name, config, cause string) checkCase { return checkCase{name, config, cause, cause, ""} }

// reliesOnDefect names the one case that client check rejects although Patroni works, until etcd's next patch release.
const reliesOnDefect = "no use_proxies where the gateway's certificate lists the members"

var checkCases = []checkCase{
	{"auth without use_proxies", "etcd3: {host: $guarded, $login}", "", "old-patroni", ""},
	both("auth with use_proxies", "etcd3: {host: $guarded, $login, use_proxies: true}", ""),
	both("auth without a login", "etcd3: {host: $guarded}", "login"),
	both("plain", "etcd3: {host: $plain}", ""),
	both("line ends of Windows", "etcd3:\r\n  host: $plain\r", ""),
	both("a comment in Latin-1", "etcd3: {host: $plain} # M\xfcnchen", "configuration"),
	both("a tab before a comment", "etcd3:\n  host: $plain\t# new", "configuration"),
	both("tabs in quotes and comments", "etcd3: {host: $plain, note: '\t'} #\tnew", ""),
	both("a password like a tag", "etcd3:\n  host: $plain\n  password: !"+checkPassword, "configuration"),
	both("a second document", "etcd3: {host: $plain}\n--- {}", "configuration"),
	both("an empty protocol with hosts", "etcd3:\n  hosts: $plain\n  protocol:", "protocol"),
	both("an empty protocol with host", "etcd3:\n  host: $plain\n  protocol:", ""),
	both("an empty namespace", "namespace: ''\netcd3: {$tls, $cert, $login, use_proxies: true}", "permission"),
	both("IPv6 without brackets", "etcd3: {hosts: '::ffff:$plain'}", ""),
	both("url", "etcd3: {url: 'http://$plain'}", ""),
	both("a dead host first", "etcd3: {hosts: '$dead, $plain'}", ""),
	both("only dead hosts", "etcd3: {hosts: [$dead]}", "unreachable"),
	both("use_proxies with a dead host first", "etcd3: {hosts: [$dead, $plain], use_proxies: true}", "use-proxies"),
	both("a scheme in hosts", "etcd3: {hosts: 'http://$plain'}", "configuration"),
	both("the peer port", "etcd3: {host: $peer}", "unreachable"),
	both("several addresses as host", "etcd3: {host: '$plain,$dead'}", "configuration"),
	both("spaces between the hosts", "etcd3: {hosts: '$plain $dead'}", "configuration"),
	both("hosts outside the section", "etcd3:\nhosts: $plain", "configuration"),
	both("v2 where it is on", "etcd: {host: $v2}", ""),
	both("v2 where it is off", "etcd: {host: $plain}", "v2-api"),
	both("v2 beside v3", "etcd3: {host: $plain}\netcd: {host: $plain}", "v2-api"),
	both("a directory that removes v2", "etcd: {host: $plain}\netcd3: {host: $dead}\n---\netcd:\netcd3: {host: $plain}", ""),
	both("no gateway", "etcd3: {host: $v2}", "gateway-off"),
	both("a wrong advertised URL", "etcd3: {host: $hidden}", "advertised-url"),
	both("a proxy", "etcd3: {proxy: 'http://$hidden'}", ""),
	both("https against http", "etcd3: {host: $plain, protocol: https}", "protocol"),
	both("http against https", "etcd3: {host: $secure}", "protocol"),
	both("all right", "etcd3: {$tls, $cert, $login, use_proxies: true}", ""),
	{reliesOnDefect, "etcd3: {$tls, $cert, $login}", "", "old-patroni", ""},
	{"a login without auth", "etcd3: {host: $plain, $login}", "", "old-patroni", ""},
	both("no CA", "etcd3: {host: $secure, protocol: https, $cert, $login, use_proxies: true}", "ca"),
	both("another CA", "etcd3: {$tls, cacert: $foreignCA, $cert, $login, use_proxies: true}", "ca"),
	both("a missing file", "etcd3: {$tls, $cert, key: missing.pem, $login, use_proxies: true}", "unreadable-file"),
	both("no client certificate", "etcd3: {$tls, $login, use_proxies: true}", "client-certificate"),
	both("a foreign client certificate", "etcd3: {$tls, $foreignCert, $login, use_proxies: true}", "client-certificate"),
	both("an expired client certificate", "etcd3: {$tls, $expiredCert, $login, use_proxies: true}", "certificate-date"),
	both("a common name", "etcd3: {$tls, $namedCert, $login, use_proxies: true}", "common-name"),
	both("an expired server certificate", "etcd3: {$tls, $cert, host: $expired}", "certificate-date"),
	both("a server certificate for another name", "etcd3: {$tls, $cert, host: $misnamed}", "certificate-name"),
	both("a gateway that etcd rejects", "etcd3: {$tls, $foreignCert, host: $distrustful}", "gateway-broken"),
	both("no login", "etcd3: {$tls, $cert, use_proxies: true}", "login"),
	both("a wrong password", "etcd3: {$tls, $cert, $login, password: wrong, use_proxies: true}", "login"),
	both("a number as the password", "etcd3: {$tls, $cert, username: numeric, password: 123456, use_proxies: true}", "configuration"),
	both("a login in the URL", "etcd3: {$tls, $cert, proxy: 'https://patroni:"+checkPassword+"@$secure'}", ""),
	both("a login beside the URL", "etcd3: {$tls, $cert, $login, proxy: 'https://$secure'}", "login"),
	both("a namespace without slashes", "namespace: service\netcd3: {$tls, $cert, $login, use_proxies: true}", ""),
	both("another namespace", "namespace: /db/\netcd3: {$tls, $cert, $login, use_proxies: true}", "permission"),
	both("a namespace that is read-only", "namespace: /read/\netcd3: {$tls, $cert, $login, use_proxies: true}", "permission"),
	{"variables", "etcd3: {$tls, $cert, username: patroni}", "", "", "PATRONI_ETCD3_USE_PROXIES=on PATRONI_ETCD3_HOSTS=$secure,$dead PATRONI_ETCD3_PASSWORD=" + checkPassword},
	{"the password as the only variable", "etcd3: {$tls, $cert, username: patroni, use_proxies: true}", "login", "login", "PATRONI_ETCD3_PASSWORD=" + checkPassword},
}

// TestClientCheck shows that client check passes exactly where Patroni's own code gets the leader key, even without
// the help of patronictl.
func TestClientCheck(t *testing.T) {
	slots.Parallel(t)
	scenario.NeedPatroni(t)
	oldModules, currentModules := scenario.OldPatroni4Modules(t), scenario.CurrentPatroniModules(t)
	lab := cluster.New(t)
	expand, secure := startCheckServers(t, lab)
	revision := secure.Revision()
	var oracles []func()
	for i, modules := range []string{oldModules, currentModules} {
		version, err := takeLeader(t, lab, modules, nil)
		if err != nil {
			t.Fatalf("Patroni's version: %v\n%s", err, version)
		}
		version = strings.TrimSpace(version)
		for j, c := range checkCases {
			scope := fmt.Sprintf("pg%d-%d", i, j)
			path, env := writeConfig(t, lab, scope, expand.Replace(c.config)), strings.Fields(expand.Replace(c.env))
			r := lab.ElasticRun(cluster.Command{Env: append([]string{"PATH=/nowhere"}, env...),
				Args: []string{"client", "check", path, "-o=json", "--patroni-version=" + version, "--run-as=" + strconv.Itoa(os.Geteuid())}})
			var report struct{ Problem struct{ Cause string } }
			want := []string{c.old, c.current}[i]
			if json.Unmarshal([]byte(r.Stdout), &report) != nil || report.Problem.Cause != want || (r.Code == 0) != (want == "") {
				t.Errorf("%s, Patroni %s: want the cause %q, got %s", c.name, version, want, r)
			}
			if strings.Contains(r.Stdout+r.Stderr, checkPassword) {
				t.Errorf("%s: the output has the password: %s", c.name, r)
			}
			oracles = append(oracles, func() {
				if log, err := takeLeader(t, lab, modules, env, path); (err == nil) != (r.Code == 0 || c.name == reliesOnDefect) {
					t.Errorf("%s: client check exits with %d, but Patroni %s with %v:\n%s", c.name, r.Code, version, err, log)
				}
			})
		}
	}

	if now := secure.Revision(); now != revision {
		t.Errorf("client check has changed the revision from %d to %d", revision, now)
	}

	var running sync.WaitGroup
	limit := make(chan struct{}, 8) // a Patroni that fails spends most of its time waiting
	for _, oracle := range oracles {
		limit <- struct{}{}
		running.Go(func() { oracle(); <-limit })
	}

	running.Wait()
}

func takeLeader(t *testing.T, lab *cluster.Lab, modules string, env []string, args ...string) (log string, err error) {
	script, err := filepath.Abs("testdata/take_leader.py")
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "/usr/bin/python3", append([]string{script}, args...)...)
	cmd.Dir = lab.Dir()
	cmd.Env = append([]string{"PYTHONPATH=" + modules, "PYTHONDONTWRITEBYTECODE=1"}, env...)
	out, err := slots.CombinedOutput(t, cmd)
	return string(out), err
}

func writeConfig(t *testing.T, lab *cluster.Lab, scope, config string) (path string) {
	dir := filepath.Join(lab.Dir(), scope)
	files := strings.Split(fmt.Sprintf("scope: %s\nname: node\n%s\n", scope, config), "---\n")
	for i, text := range files {
		if err := cmp.Or(os.MkdirAll(dir, 0o700), os.WriteFile(fmt.Sprintf("%s/%d.yml", dir, i), []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if len(files) > 1 {
		return dir
	}
	return dir + "/0.yml"
}

// startCheckServers starts a cluster of one for each fault on etcd's side. It returns the values of the cases'
// placeholders, and the member that has authentication.
func startCheckServers(t *testing.T, lab *cluster.Lab) (*strings.Replacer, *cluster.Host) {
	address := func(url string) string { _, hostPort, _ := strings.Cut(url, "://"); return hostPort }
	start := func(h *cluster.Host, flags ...string) string {
		h.Start(append(append(h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(h)), flags...)...)
		scenario.WaitLogged(lab, h, "serving client traffic")
		return address(h.ClientURL())
	}

	serverCert := func(c cluster.Certs) []string { return []string{"--cert-file=" + c.Cert, "--key-file=" + c.Key} }
	clientCert := func(c cluster.Certs) string { return fmt.Sprintf("cert: %q, key: %q", c.Cert, c.Key) }

	plain, guarded, v2, hidden := lab.Host("3.6"), lab.Host("3.6"), lab.Host("3.5"), lab.Host("3.6")
	lab.Secure()
	secure, expired, misnamed, distrustful := lab.Host("3.6"), lab.Host("3.6"), lab.Host("3.6"), lab.Host("3.6")
	now, foreign := time.Now(), lab.ForeignCerts("client")
	outdated := lab.DatedCerts("expired", now.Add(-2*time.Hour), now.Add(-time.Hour), expired.Addr)
	nameless := lab.DatedCerts("", now.Add(-time.Hour), now.Add(time.Hour), secure.Addr)
	expand := strings.NewReplacer(
		"$plain", start(plain),
		"$peer", address(plain.PeerURL()),
		"$dead", address(lab.DeadURL()),
		"$v2", start(v2, "--enable-v2", "--enable-grpc-gateway=false"),
		"$hidden", start(hidden, "--advertise-client-urls="+lab.DeadURL()),
		"$secure", start(secure),
		"$guarded", start(guarded),
		"$tls", fmt.Sprintf("host: %s, protocol: https, cacert: %q", address(secure.ClientURL()), secure.Certs().CA),
		"$login", "username: patroni, password: "+checkPassword,
		"$cert", clientCert(nameless),
		"$namedCert", clientCert(lab.ClientCerts()),
		"$expiredCert", clientCert(outdated),
		"$foreignCert", clientCert(foreign),
		"$foreignCA", strconv.Quote(foreign.CA),
		"$expired", start(expired, serverCert(outdated)...),
		"$misnamed", start(misnamed, serverCert(secure.Certs())...),
		"$distrustful", start(distrustful, "--trusted-ca-file="+foreign.CA),
	)
	lab.WaitHealthy(1, secure)
	must := func(_ any, err error) {
		if err != nil {
			t.Fatal(err)
		}
	}

	c, ctx := secure.Client(), t.Context()
	must(c.RoleAdd(ctx, "patroni"))
	must(c.RoleGrantPermission(ctx, "patroni", "/service/", "/service0", clientv3.PermissionType(clientv3.PermReadWrite)))
	must(c.RoleGrantPermission(ctx, "patroni", "/read/", "/read0", clientv3.PermissionType(clientv3.PermRead)))
	for user, password := range map[string]string{"patroni": checkPassword, "numeric": "123456"} {
		must(c.UserAdd(ctx, user, password))
		must(c.UserGrantRole(ctx, user, "patroni"))
	}

	c = guarded.Client()
	for _, user := range []string{"root", "patroni"} {
		must(c.UserAdd(ctx, user, checkPassword))
		must(c.UserGrantRole(ctx, user, "root"))
	}

	must(c.AuthEnable(ctx))
	secure.EnableAuth()
	return expand, secure
}

// TestClientCheckAsksPatroni breaks Patroni in a way that neither its configuration nor etcd shows.
func TestClientCheckAsksPatroni(t *testing.T) {
	scenario.NeedPatroni(t)
	s := scenario.New(t, 1)
	h := s.Lab.Host("3.6")
	s.Bootstrap(h)

	dir, err := os.MkdirTemp("/tmp", "patroni") // the user postgres cannot enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)

	config := fmt.Appendf(nil, "{scope: pg, name: node, etcd3: {url: %q}}", h.ClientURL())
	if err := cmp.Or(
		os.Chmod(dir, 0o755),
		os.WriteFile(dir+"/patroni.yml", config, 0o644),
		os.WriteFile(dir+"/etcd.py", []byte("raise ImportError"), 0o644),
	); err != nil {
		t.Fatal(err)
	}

	check := func(env ...string) cluster.Result {
		run := func() cluster.Result {
			return s.Lab.ElasticRun(cluster.Command{Env: env, Args: []string{"client", "check", dir + "/patroni.yml"}})
		}
		return s.RetryWhileUnsure(run, func(r cluster.Result) bool { return r.Code == 75 })
	}

	s.WantTexts(check(), 0, "patronictl list", ") can use etcd")
	s.WantTexts(check("PYTHONPATH="+dir), 78, "cannot load Python's module for etcd")
	s.WantTexts(check("PATH=/nowhere"), 0, "Patroni itself was not tried")
}
