package rolling

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/unitfile"
)

// flagsEnv is a regular expression for the flags that TestRestartAgreesWithEtcd tries in place of sampledFlags. A dot selects all.
const flagsEnv = "ELASTIC_ETCD_FLAGS"

const sampledFlags = `^(log-level|auth-token|election-timeout)$`

// decidedFlags are those whose value never reaches etcd as the operator wrote it.
var decidedFlags = regexp.MustCompile(`^(name|data-dir|wal-dir|config-file|initial-advertise-peer-urls|initial-cluster.*|` +
	`discovery(-srv.*|-proxy|-fallback|-token|-endpoints)?|force-new-cluster|proxy)$`)

// flagInHelp matches a flag in the output of etcd --help, with its default.
var flagInHelp = regexp.MustCompile(`(?m)^  --([a-z0-9-]+) *'?(.*?)'?$`)

// valuesToTry returns a flag's default, the same with a typo, and for a number or a duration also the usual edge cases.
func valuesToTry(flag, byDefault string) []string {
	values := []string{byDefault, byDefault + "x"}
	switch {
	case flag == "log-level":
		values = append(values, "warning")
	case byDefault == "true", byDefault == "false":
		values = []string{"true", "false", "yes"}
	case byDefault == "":
		values = []string{"1", "x"}
	case strings.Trim(byDefault, "0123456789") == "":
		values = append(values, "0", "-1")
	case strings.Trim(byDefault, "0123456789hms") == "":
		values = append(values, "0s", "-1s")
	}

	slices.Sort(values)
	return slices.Compact(values)
}

// startCopy runs etcd with the variables of the running member and one more, on a copy of the member's data and in a
// network of its own. It prints what a client and a peer then find. Its arguments are the host's address and the variable.
const startCopy = `ip link set lo up; ip address add $1 dev lo
mapfile -d '' variables </root/environ
cd /
setpriv --reuid=nobody --regid=nogroup --clear-groups env -i "${variables[@]}" ETCD_DATA_DIR=/srv/copy/data "$2" /usr/bin/etcd >/root/copy.log 2>&1 &
tls=$(dirname "$(tr '\0' '\n' </root/environ | sed -n 's/^ETCD_KEY_FILE=//p')")
ask() { curl -sf --http1.1 --noproxy '*' -m 10 --cacert $tls/ca.pem --cert $tls/$1.pem --key $tls/$1-key.pem $2 >/dev/null; }
result="does not serve"
while [ $SECONDS -lt 10 ] && sleep .05; do
	kill -0 $! 2>/dev/null || { result=exits; break; }
	ask admin https://$1:2379/health || continue
	ask member https://$1:2380/version && result=serves
	break
done
kill -KILL $! 2>/dev/null; wait
echo $result`

// TestRestartAgreesWithEtcd gives the flags of etcd --help good and mistyped values. restart must refuse each value
// on which a real etcd exits, and none with which it serves.
func TestRestartAgreesWithEtcd(t *testing.T) {
	slots.Parallel(t)
	tried := regexp.MustCompile(cmp.Or(os.Getenv(flagsEnv), sampledFlags))
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			need.Programs(t, "curl", "curl")
			_, m := singleHost(t, version, "ETCD_HEARTBEAT_INTERVAL=10\nETCD_ELECTION_TIMEOUT=100\n")
			m.Shell(`grep -z ^ETCD_ /proc/$(systemctl show -P MainPID etcd)/environ >/root/environ
				systemctl stop etcd; install -d -o nobody /srv/copy; cp -a /var/lib/etcd/default /srv/copy/data; systemctl start etcd`)
			counts := map[string]int{}
			for _, flag := range flagInHelp.FindAllStringSubmatch(m.Shell("etcd --help 2>&1 || true"), -1) {
				if !tried.MatchString(flag[1]) || decidedFlags.MatchString(flag[1]) {
					continue
				}
				for _, value := range valuesToTry(flag[1], flag[2]) {
					counts[compareWithEtcd(t, m, unitfile.Variable(flag[1]), value)]++
				}
			}

			t.Logf("etcd %s: %v", version, counts)
			if counts["refused, and etcd exits"] == 0 || counts["accepted, and etcd serves"] == 0 {
				t.Error("the values do not cover both results")
			}
		})
	}
}

func compareWithEtcd(t *testing.T, m *machine.Machine, variable, value string) (result string) {
	configure(m, fmt.Sprintf("%s='%s'", variable, value))
	said, err := m.Try("sh", "-c", "elastic-etcd restart --dry-run --yes --ignore-lost-endpoints 2>&1")
	verdict := "accepted"
	if err != nil {
		verdict = "refused"
	}

	etcd := strings.TrimSpace(m.Run("unshare", "--net", "bash", "-c", "exec 2>/dev/null\n"+startCopy, "-", m.Addr, variable+"="+value))
	result = verdict + ", and etcd " + etcd
	switch result {
	case "accepted, and etcd serves":
		t.Logf("%s=%s is %s", variable, value, result)
	case "accepted, and etcd exits", "refused, and etcd serves":
		t.Errorf("%s=%s is %s: %s\n%s", variable, value, result, said, m.Run("tail", "-n", "3", "/root/copy.log"))
	default:
		t.Logf("%s=%s is %s: %s", variable, value, result, strings.TrimSpace(said))
	}

	return result
}

// singleHost boots a cluster of one with a secret and this version of etcd. /root/good.conf keeps its configuration,
// which ends with these lines.
func singleHost(t *testing.T, version, lines string) (*systemd.Fleet, *machine.Machine) {
	slots.Parallel(t)
	etcd, err := etcds.Binary(version)
	if err != nil {
		t.Fatal(err)
	}

	f := &systemd.Fleet{T: t, Site: machine.New(t, "/"), Elastic: cluster.New(t).Binary()}
	m := f.Machine()
	m.Copy(f.Elastic, "/usr/bin/elastic-etcd")
	m.Copy(etcd, "/usr/bin/etcd")
	m.Write("/etc/systemd/system/etcd.service", systemd.EtcdUnit, 0o644)
	m.Link("/usr/bin/elastic-etcd", "/etc/systemd/system-generators/elastic-etcd-generator")
	m.Write("/root/etcd.secret", secret.New().Reveal(), 0o600)
	m.Write("/root/lines", lines, 0o600)
	m.Boot()
	f.Shell(m, "elastic-etcd setup --secret-file etcd.secret --new --hosts "+m.Addr, "0")
	m.Shell("cat /root/lines >>" + systemd.ConfigFile + "; cp " + systemd.ConfigFile + " /root/good.conf; systemctl restart etcd")
	return f, m
}

// configure gives a host the lines of /root/good.conf, and these.
func configure(m *machine.Machine, lines ...string) {
	m.Run("sh", "-c", `{ cat /root/good.conf; echo "$1"; } >`+systemd.ConfigFile, "-", strings.Join(lines, "\n"))
}
