package rollout

import (
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// CheckReleases returns a Stop if the elastic-etcd on another member's host is too old for a command, and otherwise
// nil. tooOld maps such members to the version that their hosts have published. An entry for this host is ignored,
// because this host evidently has the command.
func CheckReleases(s joiner.Status, command string, tooOld map[joiner.ID]string) *Stop {
	var all []string
	for _, m := range ByName(s.Cluster.Members) {
		if version, isTooOld := tooOld[m.ID]; isTooOld && m.ID != s.Self {
			all = append(all, fmt.Sprintf("%s runs elastic-etcd %q, which is too old for %s", Name(m), version, command))
		}
	}
	if all == nil {
		return nil
	}
	return refused(strings.Join(all, "; "), advice.Of("install this version of elastic-etcd on that host. "+
		"If it was adopted without a secret, run `elastic-etcd adopt --all` there. "+
		"Run this command again a minute later. To save that minute, run there: "+
		"`systemctl start elastic-etcd-maintain.service`").On(advice.ThoseHosts))
}
