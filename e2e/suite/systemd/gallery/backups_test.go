package gallery

import (
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

func TestGalleryBackups(t *testing.T) { show(t, allDataLost, bucketDown()) }

// allDataLost is what a playbook does that resets the wrong cluster.
var allDataLost = trouble{
	name: "all-data-lost",
	cause: func(s *site) *machine.Machine {
		s.Hosts[0].Shell(systemd.AsAdmin + "etcdctl put /app/saved yes; elastic-etcd snapshot save")
		for _, m := range s.Hosts {
			m.Shell("systemctl stop etcd.service; rm -r /var/lib/etcd/default")
		}
		for _, m := range s.Hosts {
			m.Run("systemctl", "start", "--no-block", "etcd.service")
		}
		return s.Hosts[0]
	},
	command: status,
	varies:  regexp.MustCompile(`(?s)\(revision .*?ago\)`),
	deeds:   []deed{{says: "all hosts have lost"}},
	isOver: func(s *site) bool {
		_, err := s.Hosts[2].Try("sh", "-c", systemd.AsAdmin+"etcdctl get /app/saved | grep yes")
		return err == nil
	},
}

func bucketDown() trouble {
	var store *fakes3.Server
	return trouble{
		name: "bucket-down",
		cause: func(s *site) *machine.Machine {
			store = fakes3.Serve(s.T, s.Listen("10.0.0.251", 9000))
			s.uploadTo(store)
			store.SetFault(unavailable)
			s.writeOn(s.Hosts[0])
			s.letTimersFail()
			return s.Hosts[0]
		},
		command: status,
		varies:  backupRows,
		deeds: []deed{{says: "server is up", do: func(s *site) {
			store.SetFault(nil)
			s.Maintain() // the screen has promised that the timers do the rest
		}}},
		isOver: func(s *site) bool {
			out, err := s.Hosts[0].Try("sh", "-c", status+" 2>&1")
			return err == nil && !strings.Contains(out, "warning")
		},
	}
}

func unavailable(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
	const answer = "<Error><Code>ServiceUnavailable</Code><Message>Please try again later.</Message></Error>"
	http.Error(w, answer, http.StatusServiceUnavailable)
}

// letTimersFail does on each host what the timers would, whatever their result.
func (s *site) letTimersFail() {
	var running sync.WaitGroup
	for _, m := range s.Hosts {
		running.Go(func() {
			_, _ = m.Try("sh", "-c", systemd.SaveFrequent+"; systemctl start elastic-etcd-maintain.service")
		})
	}
	running.Wait()
}

// uploadTo configures a bucket on each host, and uploads the first snapshot.
func (s *site) uploadTo(store *fakes3.Server) {
	key, err := agekeys.NewClassic()
	s.must(err)
	settings := []string{
		`ELASTIC_ETCD_SNAPSHOT_BUCKET="` + store.Location("etcd").String() + `"`,
		"ELASTIC_ETCD_SNAPSHOT_RECIPIENT=" + key.Recipient().String(),
	}

	for _, m := range s.Hosts {
		systemd.PutFile(m, bucket.DefaultCredentialsFile, fakes3.CredentialsFile)
		systemd.PutFile(m, systemd.ConfigFile+".d/10-bucket.conf", strings.Join(settings, "\n")+"\n")
		m.Shell("chmod 600 " + bucket.DefaultCredentialsFile + "; systemctl daemon-reload")
	}
	systemd.RetryScript(s.Hosts[0], "elastic-etcd snapshot save")
	s.Maintain()
}
