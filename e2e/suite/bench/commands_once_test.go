package bench

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// lifeStep is a command of the guide that cannot be repeated, or needs preparation. run returns how long it has taken.
type lifeStep struct {
	name string
	run  func(*commandSite) time.Duration
}

var lifeSteps = []lifeStep{
	{"client check", (*commandSite).checkClient},
	{"snapshot prune", (*commandSite).prune},
	{"upgrade", (*commandSite).upgrade},
	{"secret rotate", (*commandSite).rotate},
	{"evict", (*commandSite).evict},
	{"recover", (*commandSite).recover},
}

// BenchmarkCommandsOnce takes one cluster through these steps, and then another with ten times the keys.
func BenchmarkCommandsOnce(b *testing.B) {
	live := func(keys int) (took []time.Duration) {
		s := newCommandSite(b, 3)
		s.fill(keys, 100)
		for _, step := range lifeSteps {
			took = append(took, step.run(s))
			b.Logf("%s with %d keys: %s", step.name, keys, short(took[len(took)-1])) // the rows come only after ten minutes
		}
		s.hosts[0].Destroy()
		return took
	}

	small, large := live(100_000), live(1_000_000)
	for i, step := range lifeSteps {
		row(b, fmt.Sprintf("`%s` with 100,000 small keys", step.name), short(small[i]),
			fmt.Sprintf("%s with a million, %.1f ×", short(large[i]), large[i].Seconds()/small[i].Seconds()))
	}
	b.ReportMetric(0, "ns/op")
}

func (s *commandSite) timeScript(script string) time.Duration {
	return timed(func() { s.hosts[0].Shell(script) })
}

func (s *commandSite) checkClient() time.Duration {
	const version = " --patroni-version 4.1.3"
	s.hosts[0].Shell("cd /root; (echo 'scope: main'; echo 'name: db1'; elastic-etcd client add patroni --prefix /service/ --out /root/patroni" + version +
		" | sed -n '/^ *etcd3:/,/^$/p') >patroni.yml")
	return s.timeScript("elastic-etcd client check --run-as root /root/patroni.yml" + version)
}

func (s *commandSite) prune() time.Duration {
	for range 3 {
		s.time(guideCommand{args: "snapshot save"}, "")
	}
	return s.timeScript("elastic-etcd snapshot prune --yes")
}

func (s *commandSite) upgrade() time.Duration {
	etcd, err := etcds.Binary("3.7")
	if err != nil {
		s.Fatal(err)
	}
	for _, m := range s.hosts {
		m.Copy(etcd, systemd.PackagesDir+"/3.7/etcd")
	}
	return s.timeScript("elastic-etcd upgrade --yes --to=3.7")
}

func (s *commandSite) rotate() time.Duration {
	added := s.hosts[0].Run("elastic-etcd", "secret", "new")
	for _, m := range s.hosts {
		m.Run("sh", "-c", `echo "$0" >>/etc/elastic-etcd/secret`, strings.TrimSpace(added))
	}

	const pauses = "; [ $? = 78 ] && elastic-etcd secret rotate --clients-have="
	return s.timeScript("set +e; elastic-etcd secret rotate" + pauses + "both-cas" + pauses + "new-certificates")
}

func (s *commandSite) evict() time.Duration {
	s.hosts[2].Destroy()
	return s.timeScript("elastic-etcd evict --dead")
}

func (s *commandSite) recover() time.Duration {
	s.hosts[1].Destroy()
	return s.timeScript("elastic-etcd recover --yes --lost=" + s.hosts[1].Addr)
}
