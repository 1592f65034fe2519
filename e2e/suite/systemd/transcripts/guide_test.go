package transcripts

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/e2e/harness/terminal"
	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
)

const setup = "elastic-etcd setup --secret-file etcd.secret --hosts 10.0.0.1,10.0.0.2,10.0.0.3"

// TestTranscripts takes one cluster through the guide, from its setup to a recovery.
func TestTranscripts(t *testing.T) {
	o := newOperator(t)
	o.chapter("setup", o.setUp)
	o.chapter("backup", o.getKeyBack)
	o.startSaving()
	o.chapter("upgrade", o.upgrade)
	o.chapter("healthy", o.operate)
	o.chapter("rotation", o.rotateSecret)
	o.chapter("member-down", o.loseMember)
	o.chapter("replacement", o.replaceMember)
	o.chapter("no-quorum", o.loseQuorum)
	o.chapter("recovery", o.recoverCluster)

	if *transcript.Update {
		if err := os.WriteFile(repo.Path("docs/screenshot.svg"), []byte(o.picture.SVG(int(narrow))), 0o644); err != nil {
			t.Error(err)
		}
	}
}

// setUp shows each host in another view.
func (o *operator) setUp() {
	for range views {
		o.Hosts = append(o.Hosts, o.BootHost("3.6"))
	}

	var typing sync.WaitGroup
	for i, v := range views {
		typing.Go(func() { o.changeOn(o.Hosts[i], v, setup+" --new") })
	}

	typing.Wait()
	o.Settle()

	o.change("elastic-etcd client add patroni --prefix /service/ --out /etc/patroni/etcd --patroni-version 4.1.3")
	o.read("elastic-etcd endpoints --no-scheme")
	systemd.PutFile(o.Hosts[0], "/etc/patroni/config.yml", "scope: main\nname: db1\netcd3:\n  hosts: 10.0.0.1:2379\n  protocol: http\n")
	o.read("elastic-etcd client check /etc/patroni/config.yml")
}

func (o *operator) getKeyBack() {
	o.Maintain()
	first := o.Hosts[0]
	revision := strings.TrimSpace(first.Shell(systemd.AsAdmin + `etcdctl put /app/city Berlin -w fields | sed -n 's/^"Revision" : //p'`))
	first.Shell(systemd.AsAdmin + "etcdctl del /app/city")
	systemd.RetryScript(first, systemd.SaveFrequent+" && elastic-etcd snapshot list | grep 'frequent snapshots'") // the second one

	first.Shell("rm -f /var/backups/etcd/etcd-*") // maintain has saved one if this host was the leader
	o.change("elastic-etcd snapshot save")
	o.read("elastic-etcd snapshot check /var/backups/etcd")
	o.read("elastic-etcd snapshot list")
	o.read("elastic-etcd snapshot log /app/")
	o.read("elastic-etcd snapshot get --at=" + revision + " /app/")
	o.change("elastic-etcd restore --keys=/app/ --at=" + revision)

	for _, v := range []view{wide, pipe} {
		first.Shell(systemd.AsAdmin + "etcdctl del /app/city")
		o.changeOn(first, v, "elastic-etcd restore --yes --keys=/app/ --at="+revision)
		o.changeOn(first, v, "elastic-etcd snapshot save")
	}
}

func (o *operator) upgrade() {
	for _, m := range o.Hosts {
		o.AddEtcdPackages(m, "3.7")
	}
	o.Settle()
	o.change("elastic-etcd upgrade --to=3.7")
}

func (o *operator) operate() {
	o.Settle()
	o.Maintain()
	o.addToPicture(o.read, "elastic-etcd status")
	o.askDoctor("3 of 3 voters healthy")
	o.read("elastic-etcd plan")
	o.read("elastic-etcd leave --dry-run")

	o.addToPicture(o.change, "elastic-etcd config set quota-backend-bytes=8GB")
	o.read("elastic-etcd config show")
	for _, v := range views {
		for _, command := range []string{"restart", "restart --all", "maintain --defrag=now", "resize 5", "resize 3"} {
			o.Settle()
			o.changeOn(o.Hosts[0], v, "elastic-etcd "+command)
		}
	}

	o.changeOn(o.Hosts[0], wide, "elastic-etcd config set snapshot-keep=10")
	o.changeOn(o.Hosts[0], pipe, "elastic-etcd config unset --yes snapshot-keep")
}

func (o *operator) addToPicture(run func(command string) terminal.Stream, command string) {
	const faintPromptBoldCommand = "\x1b[2m#\x1b[0m \x1b[1m%s\x1b[0m\r\n%s\r\n"
	o.picture += terminal.Stream(fmt.Sprintf(faintPromptBoldCommand, command, run(command)))
}

func (o *operator) rotateSecret() {
	added := o.Hosts[0].Run("elastic-etcd", "secret", "new")
	for _, m := range o.Hosts {
		systemd.PutFile(m, "/etc/elastic-etcd/secret", o.Secret+added)
	}
	o.Settle()

	o.change("elastic-etcd secret rotate")
	o.Secret = added
}

func (o *operator) loseMember() {
	o.Settle()
	o.Maintain()
	o.stopLastHost()
	systemd.RetryScript(o.Hosts[0], systemd.AsAdmin+"etcdctl put /app/city Bonn") // so that the member is certain to be behind

	o.read("elastic-etcd status")
	o.askDoctor("member-down")
	o.read("elastic-etcd config show")
	o.read("elastic-etcd restart --timeout=3s")
	o.read("elastic-etcd leave --dry-run")
}

func (o *operator) replaceMember() {
	fresh := o.BootHost("3.7")
	o.changeOn(fresh, narrow, setup+" --dead-after 4s")
	o.Hosts = append(o.Hosts, fresh)
	o.Settle()
	for _, v := range views {
		o.changeOn(fresh, v, "elastic-etcd explain --member=10.0.0.3")
	}
}

func (o *operator) loseQuorum() {
	o.stopSaving()
	o.Maintain()
	o.stopLastHost()
	o.stopLastHost()

	o.read("elastic-etcd status")
	o.askDoctor("no-quorum")
	o.read("elastic-etcd config show --timeout=3s")
	o.read("elastic-etcd recover --lost=10.0.0.2") // forgets a member
}

func (o *operator) recoverCluster() {
	o.change("elastic-etcd recover --lost=10.0.0.2,10.0.0.4")
}

// stopLastHost stops only its etcd. After a power cut, the error of a connection would depend on the cache of ARP.
func (o *operator) stopLastHost() {
	last := len(o.Hosts) - 1
	o.Hosts[last].Run("systemctl", "stop", "etcd.service")
	o.Hosts = o.Hosts[:last]
}
