//go:build long

package operations

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestOperationsKubernetes runs kube-apiserver with the flags that client add prints. It must work without one denied
// request, also after etcd has compacted, and get deleted objects back without a restart.
func TestOperationsKubernetes(t *testing.T) {
	f, m := hostWith(t, "kubernetes", "kube-apiserver", "--auto-compaction=2s")
	printed := f.FollowManual(m, "docs/kubernetes.md", "pass the printed flags to kube-apiserver")
	flags := regexp.MustCompile(`(?m)^--etcd-.*`).FindAllString(printed, -1)
	f.Shell(m, `openssl genrsa -out sa.key && echo token,admin,1,system:masters >tokens &&
		systemd-run --unit=app --same-dir kube-apiserver `+strings.Join(flags, " ")+` --advertise-address=`+m.Addr+` --cert-dir=certs \
		--service-account-key-file=sa.key --service-account-signing-key-file=sa.key --service-account-issuer=https://localhost \
		--token-auth-file=tokens --service-cluster-ip-range=10.96.0.0/24`, "0")
	const api = "curl --noproxy '*' -fsSk -H 'Authorization: Bearer token' https://127.0.0.1:6443"
	const configMaps = api + "/api/v1/namespaces/default/configmaps"
	systemd.RetryScript(m, api+"/readyz")
	systemd.RetryScript(m, configMaps+` --json '{"metadata":{"name":"first"}}'`)
	systemd.RetryScript(m, `eval "$(elastic-etcd client env)"; etcdctl get --rev=2 /registry 2>&1 | grep compacted`)
	f.Shell(m, configMaps+` --json '{"metadata":{"name":"second"}}' && `+configMaps, "0", `"first"`, `"ConfigMapList"`)

	const cached = configMaps + "?resourceVersion=0" // from the cache that its watch feeds
	const pid = "systemctl show -p MainPID app"
	f.Shell(m, pid+" >pid && elastic-etcd snapshot save >snapshot && "+configMaps+" -X DELETE", "0")
	systemd.RetryScript(m, cached+` | grep -F '"items": []'`)
	f.Shell(m, "elastic-etcd restore --all-keys --yes $(cat snapshot)", "0", "create  /registry/configmaps/default/first")
	systemd.RetryScript(m, cached+` | grep -cE '"(first|second)"' | grep -x 2`)
	f.Shell(m, configMaps+`/first -X PUT --json '{"metadata":{"name":"first"},"data":{"a":"b"}}' && `+pid+" | cmp - pid", "0")
	f.Shell(m, api+"/readyz && journalctl --sync && ! journalctl -u app | grep -i 'permission denied'", "0")

	systemd.PutFile(m, "/etc/kubernetes/manifests/kube-apiserver.yaml", "")
	f.Shell(m, "sed -i /AUTO_COMPACTION/d "+systemd.ConfigFile+" && elastic-etcd check-config", "0", "etcd never compacts")
}

// TestOperationsTraefik shows that Traefik is denied with a final slash, and works with the prefix that client add then
// suggests, which is that of the manual.
func TestOperationsTraefik(t *testing.T) {
	f, m := hostWith(t, "traefik", "traefik")
	const dir = "/etc/traefik/etcd"
	start := "systemd-run --unit=app traefik --global.checknewversion=false --global.sendanonymoususage=false --ping --entrypoints.web.address=127.0.0.1:80 " +
		"--providers.etcd.endpoints=" + m.Addr + ":2379 --providers.etcd.username=traefik --providers.etcd.password=$(cat " + dir + "/password) " +
		"--providers.etcd.tls.ca=" + dir + "/ca.pem --providers.etcd.tls.cert=" + dir + "/client.pem --providers.etcd.tls.key=" + dir + "/client-key.pem"
	f.Shell(m, "elastic-etcd client add traefik --prefix traefik/ --out "+dir, "0", "again with --replace and --prefix traefik\n")
	f.Shell(m, `eval "$(elastic-etcd client env)" && etcdctl put traefik/http/routers/r/rule 'Path("/a")' &&
		etcdctl put traefik/http/routers/r/service ping@internal && `+start, "0")
	systemd.RetryScript(m, "journalctl -u app | grep 'permission denied'")

	f.FollowManual(m, "docs/applications.md", "Traefik needs", "--prefix", "--replace --prefix")
	f.Shell(m, "systemctl restart app", "0")
	systemd.RetryScript(m, "curl --noproxy '*' -fsS http://127.0.0.1/a")
}

// TestOperationsToken inspects the token on a member of a cluster with a secret, without any flag for TLS.
func TestOperationsToken(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m, token := memberWithSecret(f)
	for _, named := range []string{"", token, "--discovery=" + token} {
		f.Shell(m, "elastic-etcd discovery gc "+named+" && elastic-etcd discovery show "+named, "0", "reported by https://")
	}
	f.Shell(m, "setpriv --reuid=65534 elastic-etcd discovery show "+token, "0", "1 registered")
}

// hostWith returns the only member of a cluster from setup, with a program that is in PATH, or in the directory in which
// .ci/run installs this package.
func hostWith(t *testing.T, pkg, program string, setupFlags ...string) (*systemd.Fleet, *machine.Machine) {
	path := findProgram(t, pkg, program)
	f := systemd.NewFleet(t, "/")
	m, _ := memberWithSecret(f, setupFlags...)
	m.Copy(path, "/usr/bin/"+program)
	return f, m
}

func memberWithSecret(f *systemd.Fleet, setupFlags ...string) (m *machine.Machine, token string) {
	m, token = f.Install(), f.NewToken(1)
	m.Boot()
	f.Shell(m, "umask 077; elastic-etcd secret new >etcd.secret && elastic-etcd setup --secret-file etcd.secret --discovery "+token+" "+strings.Join(setupFlags, " "), "0")
	return m, token
}

func findProgram(t *testing.T, pkg, program string) string {
	path, err := exec.LookPath(program)
	if err != nil {
		path = repo.Path(".cache/" + pkg + "/bin/" + program)
	}
	need.Programs(t, "an application", path, "etcdctl", "curl", "openssl")
	return path
}
