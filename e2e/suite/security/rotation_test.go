package security

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
)

// rolling is a cluster that is restarted host by host while an application writes.
type rolling struct {
	*scenario.Scenario
	hosts  []*cluster.Host
	secret string   // the file
	flags  []string // elastic-etcd's flags, the same on all hosts
	// etcd returns the operator's settings for an etcd, keyed by flag name. They are passed in environment variables
	// or, with inFile, in a configuration file.
	etcd   func(*cluster.Host) map[string]string
	inFile bool
	app    atomic.Pointer[gatewayUser]
}

// gatewayUser writes through the JSON gateway, on a new connection each time. Without tls it uses http.
type gatewayUser struct{ tls *tls.Config }

func (a *gatewayUser) post(ctx context.Context, h *cluster.Host, call, body string) (string, error) {
	scheme := "https"
	if a.tls == nil {
		scheme = "http"
	}

	req, err := http.NewRequestWithContext(ctx, http.MethodPost, scheme+"://"+h.Addr+":2379/v3/kv/"+call, strings.NewReader(body))
	if err != nil {
		return "", err
	}

	res, err := (&http.Transport{TLSClientConfig: a.tls, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()

	text, err := io.ReadAll(res.Body)
	if res.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", res.Status, text)
	}

	return string(text), err
}

func (a *gatewayUser) put(ctx context.Context, h *cluster.Host, key string) error {
	_, err := a.post(ctx, h, "put", fmt.Sprintf(`{"key":%q}`, base64.StdEncoding.EncodeToString([]byte(key))))
	return err
}

// signedBy returns an application whose certificate is signed by signer, and which trusts the CAs of all secrets.
func signedBy(signer *secret.CA, all secret.CAs) *gatewayUser {
	config := secret.CAs{signer}.ClientTLS(secret.Client("app"))
	config.RootCAs = all.Pool()
	return &gatewayUser{config}
}

func newRolling(t *testing.T, lab *cluster.Lab, hosts []*cluster.Host) *rolling {
	r := &rolling{Scenario: &scenario.Scenario{T: t, Lab: lab}, hosts: hosts, secret: filepath.Join(t.TempDir(), "secret")}
	r.etcd = func(*cluster.Host) map[string]string { return nil }
	r.flags = []string{"--hosts=" + hosts[0].Addr + "," + hosts[1].Addr + "," + hosts[2].Addr, "--auth=no"}
	return r
}

func (r *rolling) newSecret() *secret.CA {
	ca, err := secret.New().CA()
	if err != nil {
		r.Fatal(err)
	}
	return ca
}

func (r *rolling) setSecrets(all ...*secret.CA) {
	var text string
	for _, ca := range all {
		text += ca.Secret().Reveal() + "\n"
	}
	if err := os.WriteFile(r.secret, []byte(text), 0o600); err != nil {
		r.Fatal(err)
	}
	if flag := "--secret-file=" + r.secret; !slices.Contains(r.flags, flag) {
		r.flags = append(r.flags, flag)
	}
}

// settingsOf returns the operator's settings as variables, or writes them to a file.
func (r *rolling) settingsOf(h *cluster.Host) (env []string) {
	doc := map[string]any{"enable-grpc-gateway": true, "name": h.Addr, "data-dir": h.DataDir}
	client, peer := map[string]string{}, map[string]string{}
	for flag, value := range r.etcd(h) {
		env = append(env, "ETCD_"+strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))+"="+value)
		switch key, ofPeer := strings.CutPrefix(flag, "peer-"); {
		case ofPeer:
			peer[key] = value
		case strings.HasSuffix(flag, "-file"):
			client[key] = value
		default:
			doc[flag] = value
		}
	}

	if !r.inFile {
		return env
	}

	doc["client-transport-security"], doc["peer-transport-security"] = client, peer
	text, _ := json.Marshal(doc)
	file := filepath.Join(h.Dir(), "etcd.yml")
	if err := os.WriteFile(file, text, 0o644); err != nil {
		r.Fatal(err)
	}

	return []string{"ETCD_CONFIG_FILE=" + file}
}

func (r *rolling) command(h *cluster.Host, args ...string) *cluster.Running {
	own := []string{"--address=" + h.Addr, "--data-dir=" + h.DataDir, r.VersionFlag(h), "-dead-after=3s", "-timeout=90s"}
	if r.inFile { // the file's name is a loopback address, which would be replaced by the host name that all hosts share
		own = append(own, "--name="+h.Addr)
	}
	return r.Lab.ElasticStart(cluster.Command{Args: slices.Concat(args, r.flags, own), Env: r.settingsOf(h), Dir: h.Dir()})
}

// start starts etcd on these hosts through elastic-etcd, and returns the log of the last host.
func (r *rolling) start(hosts []*cluster.Host, more ...string) (log string) {
	r.Helper()
	format := "-o=env"
	if r.inFile {
		format = "-o=yaml"
	}

	var runs []*cluster.Running
	for _, h := range hosts {
		runs = append(runs, r.command(h, append([]string{format}, more...)...))
	}

	for i := range r.InExitOrder(runs) {
		h, result := hosts[i], runs[i].Wait()
		if log = result.Stderr; result.Code != 0 {
			r.Fatalf("start %s: %s", h.Name, result)
		}
		if r.inFile {
			h.Launch(nil, "--config-file="+r.SaveConfig(result.Stdout))
		} else {
			h.Launch(append(r.settingsOf(h), strings.Fields(strings.ReplaceAll(result.Stdout, `"`, ""))...))
		}
	}

	r.wantServed(r.app.Load())
	return log
}

// wantServed waits until an application has written through each member, which shows that none is partitioned.
func (r *rolling) wantServed(a *gatewayUser) {
	r.Helper()
	for _, h := range r.hosts {
		if h.Running() {
			r.Lab.WaitFor("a write through "+h.Name, func(ctx context.Context) error { return a.put(ctx, h, "probe") })
		}
	}
}

func (r *rolling) wantRefused(a *gatewayUser) {
	r.Helper()
	for _, h := range r.hosts {
		if a.put(r.Context(), h, "probe") == nil {
			r.Fatalf("%s still serves the old application", h.Name)
		}
	}
}

// restart restarts hosts one at a time. It fails unless the log of the last host contains the text says.
func (r *rolling) restart(says string, hosts ...*cluster.Host) {
	r.Helper()
	var log string
	for _, h := range hosts {
		h.Kill() // a graceful stop takes seconds while a client writes
		log = r.start([]*cluster.Host{h})
	}
	if !strings.Contains(log, says) || says == "" && strings.Contains(log, "for the next step") {
		r.Fatalf("want %q in the log:\n%s", says, log)
	}
}

// keepWriting writes through any member that accepts the write, until the test ends. It then checks that no
// acknowledged key is missing.
func (r *rolling) keepWriting() {
	hosts := slices.Clone(r.hosts)
	var writer sync.WaitGroup
	var written, tries int
	ctx := r.Context()
	writer.Go(func() {
		for tick := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-tick {
			try, cancel := context.WithTimeout(ctx, 3*time.Second)
			if tries++; r.app.Load().put(try, hosts[tries%len(hosts)], fmt.Sprint("w", written)) == nil {
				written++
			}
			cancel()
		}
	})

	r.Cleanup(func() {
		if writer.Wait(); r.Failed() {
			return
		}
		keys, err := r.app.Load().post(context.Background(), r.hosts[0], "range", `{"key":"dw==","range_end":"eA=="}`) // from w to x
		if found := strings.Count(keys, `"key"`); err != nil || written == 0 || found < written {
			r.Errorf("%d of %d acknowledged keys are there: %v", found, written, err)
		}
	})
}

// wantNext checks what status reports: the procedure, its next step, and the number of members that have not yet taken
// that step. It returns the commands for the step.
func (r *rolling) wantNext(want string) []string {
	r.Helper()
	var status struct {
		Healthy  int
		Rotation *struct {
			Procedure, Next string
			Left, Commands  []string
		}
	}
	r.Lab.WaitFor("the status "+want, func(context.Context) error {
		result, got := r.command(r.hosts[0], "status", "-o=json").Wait(), "done"
		if err := json.Unmarshal([]byte(result.Stdout), &status); err != nil {
			return fmt.Errorf("%w: %s", err, result)
		}
		if p := status.Rotation; p != nil {
			got = fmt.Sprint(p.Procedure, " ", p.Next, " ", len(p.Left))
		}
		if got != want || status.Healthy != len(r.hosts) {
			return fmt.Errorf("it is %s: %s", got, result)
		}
		return nil
	})

	text := r.command(r.hosts[0], "status").Wait().Stdout
	if r.Log(text); strings.Contains(text, "SIGNS WITH") == (status.Rotation == nil) {
		r.Fatalf("the text does not fit %s:\n%s", want, text)
	}

	if status.Rotation == nil {
		return nil
	}

	return status.Rotation.Commands
}

// asPrinted runs commands in a shell.
func (r *rolling) asPrinted(commands []string) {
	r.Helper()
	if len(commands) == 0 {
		r.Fatal("status has printed no command")
	}
	shell := exec.Command("sh", "-ec", strings.Join(commands, "\n"))
	shell.Env = []string{"PATH=" + filepath.Dir(r.Lab.Binary()) + ":" + os.Getenv("PATH")}
	if out, err := shell.CombinedOutput(); err != nil {
		r.Fatalf("%q: %v: %s", commands, err, out)
	}
}

func (r *rolling) wantSigner(ca *secret.CA, hosts ...*cluster.Host) {
	r.Helper()
	for _, h := range hosts {
		if got := secret.IssuerOf(membercerts.Dir(h.DataDir + ".tls").Certificate(membercerts.MemberFile)); got != ca.ID {
			r.Fatalf("%s signs with %s, want %s", h.Name, got, ca.ID)
		}
	}
}

func (r *rolling) maintain(code int, hosts ...*cluster.Host) {
	r.Helper()
	for _, h := range hosts {
		if result := r.command(h, "maintain").Wait(); result.Code != code {
			r.Fatalf("want exit code %d on %s: %s", code, h.Name, result)
		}
	}
}

// TestRotation rotates the secret. It first attempts each of the three steps too early, and replaces a host in the
// middle of the rotation. Afterwards, it brings the old secret back, which must be ignored.
func TestRotation(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		lab := cluster.New(t)
		hosts := lab.Hosts(3, version)
		r := newRolling(t, lab, hosts)
		old, next := r.newSecret(), r.newSecret()
		both := secret.CAs{old, next}
		r.setSecrets(old)
		r.app.Store(signedBy(old, both))
		r.start(hosts, "--new")
		r.keepWriting()
		r.wantNext("done")
		earlier := filepath.Join(t.TempDir(), "tls")
		r.asPrinted([]string{fmt.Sprintf("cp -a %s.tls %s", hosts[2].DataDir, earlier)})

		r.setSecrets(next)
		r.restart("another cluster", hosts[0])
		r.setSecrets(next, old)
		r.restart("until every member accepts", hosts[0])
		r.maintain(75, hosts[0])
		r.setSecrets(next)
		r.restart("too early", hosts[0])
		r.maintain(78, hosts[0])
		r.wantNext("rotation restore 3")

		r.setSecrets(next, old)
		hosts[1].Kill()
		hosts[1].Wipe()
		if err := os.RemoveAll(hosts[1].DataDir + ".tls"); err != nil {
			t.Fatal(err)
		}
		r.start(hosts[1:2], "-learner=never")
		r.wantNext("rotation trust 1")
		hosts[2].Kill()
		r.maintain(75, hosts[0]) // all reachable members accept the new secret
		r.wantSigner(old, hosts...)
		r.setSecrets(old, next)
		r.start(hosts[2:])

		r.asPrinted(r.wantNext("rotation sign 3"))
		r.maintain(0, hosts[:2]...)
		r.wantSigner(next, hosts[:2]...)
		r.wantNext("rotation sign 1")
		r.setSecrets(next)
		r.restart("stays trusted", hosts[0])
		r.setSecrets(next, old)
		r.maintain(0, hosts[2])

		commands := r.wantNext("rotation drop 3")
		r.app.Store(signedBy(next, secret.CAs{next}))
		r.asPrinted(commands)
		r.restart("", hosts[0])
		r.wantNext("rotation drop 2")
		r.restart("", hosts[1:]...)
		r.wantNext("done")
		r.wantRefused(signedBy(old, both))

		r.oldLineComesBack(old, next)
		r.revertedHostComesBack(hosts[2], earlier, old, next)
	}
}

// oldLineComesBack gives hosts the file with both secrets again. The first host has a local record that the old secret
// was dropped. The last host can learn that only from the key in the cluster, because no certificate names the old
// secret any more.
func (r *rolling) oldLineComesBack(old, next *secret.CA) {
	r.Helper()
	ignored := "the secret " + old.ID + " is ignored"
	r.setSecrets(old, next)
	r.restart(ignored, r.hosts[0])
	r.maintain(0, r.hosts[0])
	r.wantNext("done")
	for i, h := range r.hosts[1:] {
		if err := os.RemoveAll(h.DataDir + ".tls"); err != nil {
			r.Fatal(err)
		}
		if i == 0 {
			r.setSecrets(next)
			r.restart("", h)
		} else {
			r.setSecrets(next, old)
			r.restart(ignored, h)
		}
	}

	r.wantSigner(next, r.hosts...)
	r.wantRefused(signedBy(old, secret.CAs{old, next}))
}

// revertedHostComesBack starts a host with its secret and certificates from before the rotation.
func (r *rolling) revertedHostComesBack(h *cluster.Host, earlier string, old, next *secret.CA) {
	r.Helper()
	h.Kill()
	r.asPrinted([]string{fmt.Sprintf("rm -r %s.tls && cp -a %s %[1]s.tls", h.DataDir, earlier)})
	r.setSecrets(old)
	result := r.command(h, "-o=env").Wait()
	if result.Code != 0 {
		r.Fatalf("start %s: %s", h.Name, result)
	}

	h.Launch(strings.Fields(strings.ReplaceAll(result.Stdout, `"`, "")))
	r.setSecrets(next)
	r.Lab.WaitFor("the advice for the reverted host", func(context.Context) error {
		if status := r.command(r.hosts[0], "status").Wait(); !strings.Contains(status.Stdout, "put the secret "+next.ID+" into") {
			return fmt.Errorf("it is: %s", status)
		}
		return nil
	})

	r.restart("", h)
	r.wantNext("done")
	r.wantRefused(signedBy(old, secret.CAs{old, next}))
}

// TestMoveFromHTTP moves a cluster from http to TLS: once with URLs that are derived from --hosts, and once with URLs
// in etcd's configuration file.
func TestMoveFromHTTP(t *testing.T) {
	slots.Parallel(t)
	for _, form := range []string{"derived", "file"} {
		t.Run(form, func(t *testing.T) {
			slots.Parallel(t)
			for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
				moveFromHTTP(t, version, form == "file")
			}
		})
	}
}

func moveFromHTTP(t *testing.T, version string, inFile bool) {
	lab := cluster.New(t)
	hosts := lab.Hosts(3, version)
	r := newRolling(t, lab, hosts)
	derived, listens := r.etcd, (*cluster.Host).ClientURL
	explicit := func(h *cluster.Host) map[string]string {
		return map[string]string{
			"initial-advertise-peer-urls": h.PeerURL(), "listen-peer-urls": h.PeerURL(),
			"advertise-client-urls": h.ClientURL(), "listen-client-urls": listens(h),
		}
	}

	if r.inFile = inFile; inFile {
		r.etcd = explicit
	}

	r.app.Store(&gatewayUser{})
	r.start(hosts, "--new")
	r.keepWriting()

	ca := r.newSecret()
	r.setSecrets(ca)
	r.wantNext("from-http trust 3")
	if inFile {
		r.restart("", hosts[0])
		r.etcd = derived
		r.restart("not every member accepts", hosts[0])
		r.etcd, listens = explicit, func(h *cluster.Host) string { return h.ClientURL() + ",https://" + h.Addr + ":2379" }
		r.restart("", hosts[1:]...)
	} else {
		r.restart("first start with the secret", hosts...)
	}

	r.wantNext("from-http sign 3")
	secure := signedBy(ca, secret.CAs{ca})
	r.wantServed(secure)
	if result := r.command(hosts[0], "client", "add", "app", "--prefix=/", "--out=app").Wait(); result.Code != 0 || strings.Contains(result.Stdout, "http://") {
		t.Fatalf("client add in the middle of the move: %s", result)
	}

	r.etcd = derived
	r.restart("", hosts[0]) // the old application still writes through it
	r.wantNext("from-http sign 3")
	r.app.Store(secure)
	r.flags = append(r.flags, "--close-http")
	r.restart("", hosts[1:]...)
	r.wantNext("from-http sign 1")
	r.restart("", hosts[0])
	r.wantNext("done")
	r.wantRefused(&gatewayUser{})
}

// TestMoveFromOwnCA moves a cluster from the operator's own CA to a secret. Its certificates have a different common
// name on each host.
func TestMoveFromOwnCA(t *testing.T) {
	slots.Parallel(t)
	for _, form := range []string{"variables", "file"} {
		t.Run(form, func(t *testing.T) {
			slots.Parallel(t)
			for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
				moveFromOwnCA(t, version, form == "file")
			}
		})
	}
}

func moveFromOwnCA(t *testing.T, version string, inFile bool) {
	lab := cluster.New(t)
	lab.Secure()
	hosts := lab.Hosts(3, version)
	r := newRolling(t, lab, hosts)
	r.inFile = inFile
	has := func(kinds ...string) {
		r.etcd = func(h *cluster.Host) map[string]string {
			all := map[string]string{}
			for _, kind := range kinds {
				all[kind] = map[string]string{"trusted-ca-file": h.Certs().CA, "cert-file": h.Certs().Cert, "key-file": h.Certs().Key}[kind]
				all["peer-"+kind] = all[kind]
			}
			return all
		}
	}

	oldApp := func() *gatewayUser {
		config, err := etcdapi.TLSFiles(lab.ClientCerts()).Load()
		if err != nil {
			t.Fatal(err)
		}
		return &gatewayUser{config}
	}

	has("trusted-ca-file", "cert-file", "key-file")
	r.app.Store(oldApp())
	r.start(hosts, "--new")
	r.keepWriting()

	ca := r.newSecret()
	r.setSecrets(ca)
	r.restart("", hosts[0])
	r.asPrinted(r.wantNext("from-own-ca trust 3"))
	has()
	r.restart("not every member accepts", hosts[0])
	has("trusted-ca-file", "cert-file", "key-file")
	r.restart("", hosts[1:]...)

	r.wantNext("from-own-ca sign 3")
	r.app.Store(oldApp()) // it reads the CA file again
	has()
	r.restart("may still have certificates from that CA", hosts[0])
	has("trusted-ca-file")
	r.restart("", hosts[1:]...)

	r.wantNext("from-own-ca drop 3")
	secure := signedBy(ca, secret.CAs{ca})
	r.app.Store(secure)
	has()
	r.restart("", hosts...)
	r.wantNext("done")
	r.wantRefused(oldApp())
	if res, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: secure.tls}}).Get(hosts[0].PeerURL() + "/members"); err == nil {
		res.Body.Close()
		t.Fatal("the peer port admits an application")
	}
}

// TestSecretBesideUnknownFlags adds a secret on a host where a script passes etcd its URLs and certificates. The output
// of elastic-etcd comes last on etcd's command line, and must not override them.
func TestSecretBesideUnknownFlags(t *testing.T) {
	slots.Parallel(t)
	for _, procedure := range []string{"from-http", "from-own-ca"} {
		t.Run(procedure, func(t *testing.T) {
			s := scenario.New(t, 3)
			var files []string
			if procedure == "from-own-ca" {
				s.Lab.Secure()
				files = scenario.TLSFlags(s.Lab.ClientCerts())
			}

			hosts := s.Lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.4")...)[0])
			s.Lab.Found(hosts...)
			r := newRolling(t, s.Lab, hosts)
			r.setSecrets(r.newSecret())
			shared := []string{"--secret-file=" + r.secret, "-endpoints=" + hosts[2].ClientURL(), s.VersionFlag(hosts[0])}
			for i, known := range [][]string{files, nil} {
				hosts[i].Kill()
				result := hosts[i].Elastic(slices.Concat([]string{"-o=flags"}, shared, known)...)
				if result.Code != 0 || strings.Contains(result.Stdout, "-client-urls") {
					t.Fatal(result)
				}
				hosts[i].StartWith(result.Stdout)
				s.Lab.WaitHealthy(3, hosts...)
			}

			if result := hosts[0].Elastic(slices.Concat([]string{"status", "-o=json"}, shared, files)...); !strings.Contains(result.Stdout, procedure) {
				t.Fatal(result)
			}
		})
	}
}
