package risk

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/sys/firewall"
	"github.com/sttts/elastic-etcd/joiner"
)

const day = 24 * time.Hour

var noon = time.Date(2026, 3, 10, 12, 0, 0, 0, time.UTC)

// healthy returns the facts of a cluster that was created by setup and has no risk, as seen from n1.
func healthy(voters int) *Facts {
	f := &Facts{Now: noon, HasSecret: true, CertLifetime: 365 * day, Unit: "etcd.service",
		Status:     joiner.Status{Quorum: true, Self: 1, Voters: voters, Healthy: voters, Tolerance: (voters - 1) / 2, Auth: joiner.AuthOn},
		Units:      map[string]generator.State{maintainTimer: {Load: "loaded", Active: "active"}, snapshotTimer: {Load: "loaded", Active: "active"}},
		ClockAhead: map[joiner.ID]time.Duration{}, AnswerTime: map[joiner.ID]time.Duration{},
		HealthSample: map[joiner.ID]etcdapi.HealthSample{}, HostInfo: map[joiner.ID]hostinfo.Info{},
	}
	for id := joiner.ID(1); int(id) <= voters; id++ {
		f.Status.Cluster.Members = append(f.Status.Cluster.Members, joiner.Member{ID: id, Name: fmt.Sprintf("n%d", id),
			PeerURLs: []string{fmt.Sprintf("https://10.0.0.%d:2380", id)}, ClientURLs: []string{fmt.Sprintf("https://10.0.0.%d:2379", id)},
			Health:  joiner.Health{Reached: "here", Following: true, QuorumConfirmed: true},
			Details: joiner.Details{Version: "3.7.5", DBSize: 100, DBInUse: 100, DBQuota: 1000, CertificateEnds: noon.Add(200 * day)}})
		f.ClockAhead[id], f.AnswerTime[id] = 0, 5*time.Millisecond
		f.HealthSample[id] = etcdapi.HealthSample{Started: noon.Add(-day), Peers: map[joiner.ID]etcdapi.PeerHealthSample{}}
		f.HostInfo[id] = hostinfo.Info{HeartbeatMillis: 100, ElectionMillis: 1000, Snapshots: hostinfo.SnapshotRecent}
	}

	return f
}

func member(f *Facts, id int) *joiner.Member { return &f.Status.Cluster.Members[id-1] }

// changeInfo changes the host info of some members.
func changeInfo(f *Facts, change func(*hostinfo.Info), members ...joiner.ID) {
	for _, id := range members {
		note := f.HostInfo[id]
		change(&note)
		f.HostInfo[id] = note
	}
}

func withSnapshots(f *Facts, last time.Time, states ...hostinfo.Snapshots) {
	for i, state := range states {
		changeInfo(f, func(n *hostinfo.Info) { n.Snapshots, n.LastSnapshot = state, last }, joiner.ID(i+1))
	}
}

func measure(f *Facts, from, to joiner.ID, trip time.Duration) {
	f.HealthSample[from].Peers[to] = etcdapi.PeerHealthSample{RoundTrips: etcdapi.Histogram{Count: 10, Sum: 10 * trip.Seconds()}}
}

// farAway sets the round-trip time between n1 and n3.
func farAway(f *Facts, trip time.Duration) {
	measure(f, 1, 3, trip)
	measure(f, 3, 1, trip)
	f.AnswerTime[3] = 2 * trip
}

// withMedian puts most round trips from n1 to n3 into one bucket. The first ones are fast, as etcd's smoothing begins at 0.
func withMedian(f *Facts, seconds float64) {
	p := f.HealthSample[1].Peers[3]
	p.RoundTripBuckets = []etcdapi.Bucket{{UpTo: 0.0001, Count: 2}, {UpTo: seconds, Count: 6}, {UpTo: 3.2768, Count: 10}}
	f.HealthSample[1].Peers[3] = p
}

func withSyncs(f *Facts, all, over128, over512 int) {
	f.HealthSample[2] = etcdapi.HealthSample{WALSyncs: etcdapi.Histogram{Count: all, Buckets: []etcdapi.Bucket{{UpTo: 0.008}, {UpTo: 0.128, Count: all - over128}, {UpTo: 0.512, Count: all - over512}}}}
}

func stop(f *Facts, id int) {
	member(f, id).Health = joiner.Health{Refused: true}
	f.Status.Healthy--
	f.Status.Tolerance--
}

// withLearner makes n3 a learner, whose host may hold the membership-change lock.
func withLearner(f *Facts, uptime time.Duration, locks bool) *joiner.Member {
	m := member(f, 3)
	m.Learner, f.Status.Voters, f.Status.Healthy, f.Status.Tolerance = true, 2, 2, 0
	f.HealthSample[3] = etcdapi.HealthSample{Started: noon.Add(-uptime)}
	if locks {
		f.Status.Cluster.Lock = &joiner.Lock{Name: m.Name, PeerURLs: m.PeerURLs, Purpose: joiner.ToJoin, Left: joiner.Duration(joiner.LockTime)}
	}
	return m
}

// listFirst gives this host --bootstrap-when-empty, with a list of the first n members.
func listFirst(f *Facts, n int) {
	for _, m := range f.Status.Cluster.Members[:n] {
		f.FixedList.PeerURLs = append(f.FixedList.PeerURLs, m.PeerURLs...)
	}
	f.FixedList.IsWhenEmptyFlag = true
}

func TestFind(t *testing.T) {
	const off, overdue = hostinfo.SnapshotsOff, hostinfo.SnapshotOverdue
	for name, c := range map[string]struct {
		change func(*Facts)
		want   string // each risk as CODE URGENCY [MEMBERS]
		says   string
	}{
		"healthy":          {func(*Facts) {}, "", ""},
		"nothing is known": {func(f *Facts) { *f = Facts{} }, "", ""},
		"only the status":  {func(f *Facts) { *f = Facts{Now: noon, Status: f.Status, HasSecret: true} }, "", ""},
		"by urgency": {func(f *Facts) {
			member(f, 1).Details.Version, f.Status.Auth = "3.5.16", joiner.AuthOff
			changeInfo(f, func(n *hostinfo.Info) { n.DiskNearlyFull = true }, 2)
			f.Status.Restarts = map[joiner.ID][]string{2: {"why"}}
		}, "disk-nearly-full now [n2]; auth-off soon []; restart-due soon [n2]; defects advice [n1]", "nested-txn-unchecked"},

		"a certificate names a user": {func(f *Facts) {
			f.Certificates = []host.Certificate{{File: "/etc/etcd/server.pem", Expires: noon.AddDate(1, 0, 0), GatewayUser: "root"}}
			f.OwnAuth = datadir.Auth{On: true, Users: map[string]datadir.User{"root": {}}}
		}, "certificate-is-user now []", `the user "root"`},

		"nobody answers":               {func(f *Facts) { *f = Facts{}; f.NoStatus = whyNoStatus(f) }, "no-quorum now []", ""},
		"no quorum":                    {func(f *Facts) { stop(f, 2); stop(f, 3); f.Status.Quorum = false; f.NoStatus = whyNoStatus(f) }, "no-quorum now [n2 n3]", "1 of 3"},
		"one of three down":            {func(f *Facts) { stop(f, 2) }, "member-down now [n2]", "elastic-etcd evict 2"},
		"one of five down":             {func(f *Facts) { *f = *healthy(5); stop(f, 2) }, "member-down soon [n2]", "refuses connections"},
		"one":                          {func(f *Facts) { *f = *healthy(1) }, "single-voter advice []", "resize 3"},
		"one of five":                  {func(f *Facts) { *f = *healthy(1); f.Status.Cluster.Size = 5 }, "single-voter advice []", "--dry-run 5"},
		"two, own CA":                  {func(f *Facts) { *f = *healthy(2); f.HasSecret = false }, "even-size soon []", "--cluster-size=3"},
		"four":                         {func(f *Facts) { *f = *healthy(4) }, "even-size soon []", "resize 5"},
		"four, from another machine":   {func(f *Facts) { *f = *healthy(4); f.Status.Self = 0 }, "even-size soon []", "--group, set the group's number of hosts to 5. Otherwise: To grow to 5"},
		"four in a group":              {func(f *Facts) { *f = *healthy(4); f.Group = true }, "even-size advice []", "number of hosts to 5"},
		"two in a group":               {func(f *Facts) { *f = *healthy(2); f.Group = true }, "even-size soon []", "number of hosts to 3"},
		"the third joins":              {func(f *Facts) { withLearner(f, time.Second, true) }, "", ""},
		"it receives a large snapshot": {func(f *Facts) { withLearner(f, time.Hour, true).Health.Following = false }, "", ""},
		"its promotion has failed":     {func(f *Facts) { withLearner(f, time.Minute, true) }, "learner-stays soon [n3]", "elastic-etcd promote"},
		"it stays a learner":           {func(f *Facts) { withLearner(f, day, false) }, "learner-stays soon [n3]", "elastic-etcd promote"},
		"the learner is down":          {func(f *Facts) { withLearner(f, day, false).Health = joiner.Health{} }, "learner-stays soon [n3]", "evict 3"},
		"a learner too many":           {func(f *Facts) { withLearner(f, day, false); f.Size = 2 }, "learner-stays advice [n3]", "elastic-etcd leave"},

		"closed after a reboot": {func(f *Facts) {
			f.Firewall = []firewall.Finding{{Firewall: "firewalld", Temporary: []int{2380}, Commands: [][]string{{"firewall-cmd"}}}}
		}, "firewall-closed soon [n1]", "2380 open only until"},
		"a dropped secret": {func(f *Facts) {
			changeInfo(f, func(n *hostinfo.Info) { n.DroppedSecret = "0123abcd" }, 2)
		}, "dropped-secret soon [n2]", "0123abcd"},
		"a forged dropped secret": {func(f *Facts) {
			changeInfo(f, func(n *hostinfo.Info) { n.DroppedSecret = "; run: rm -r /" }, 2)
		}, "", ""},
		"a slow firewall":    {func(f *Facts) { f.Firewall = []firewall.Finding{{ReadErr: context.DeadlineExceeded}} }, "firewall-unchecked advice [n1]", ""},
		"an unread firewall": {func(f *Facts) { f.Firewall = []firewall.Finding{{ReadErr: os.ErrPermission}} }, "", ""},

		"full":             {func(f *Facts) { m := member(f, 2); m.Alarms, m.Details.DBSize = []string{"NOSPACE"}, 1000 }, "alarm now [n2]", "--nospace"},
		"corrupt":          {func(f *Facts) { f.Status.Cluster.Alarms = []string{"CORRUPT"} }, "alarm now []", "--hashes=now"},
		"79% of the quota": {func(f *Facts) { member(f, 2).Details.DBSize = 799 }, "", ""},
		"80%, mostly free": {func(f *Facts) { member(f, 2).Details.DBSize = 800 }, "near-quota soon [n2]", "--defrag=now"},
		"95%, in use":      {func(f *Facts) { d := &member(f, 2).Details; d.DBSize, d.DBInUse = 950, 900 }, "near-quota now [n2]", "Delete keys"},
		"a member is outvoted": {func(f *Facts) {
			f.Status.Divergence = joiner.Divergence{Differing: []joiner.ID{3}, Outvoted: []joiner.ID{3}}
		}, "hashes-differ now [n3]", "of n3 differs from"},
		"a tie": {func(f *Facts) { f.Status.Divergence.Differing = []joiner.ID{1, 2} }, "hashes-differ now [n1 n2]", "no quorum shows"},
		"three archives": {func(f *Facts) {
			changeInfo(f, func(n *hostinfo.Info) { n.TooManyArchives = true }, 2)
		}, "too-many-archives soon [n2]", "cannot be repaired again"},

		"certificate expires": {func(f *Facts) { member(f, 2).Details.CertificateEnds = noon.Add(10 * day) }, "certificate-ends soon [n2]", "10 days left"},
		"short certificates":  {func(f *Facts) { member(f, 2).Details.CertificateEnds, f.CertLifetime = noon.Add(4*day), 7*day }, "", ""},
		"own one has expired": {func(f *Facts) {
			member(f, 1).Details.CertificateEnds, f.Status.CertificateEnds, f.CertLifetime = time.Time{}, noon.Add(-day), 0
		}, "certificate-ends now [n1]", "Renew it"},
		"auth is due":        {func(f *Facts) { f.Status.Auth = joiner.AuthDue }, "auth-off soon []", "elastic-etcd maintain"},
		"auth, no secret":    {func(f *Facts) { f.Status.Auth, f.HasSecret = joiner.AuthOff, false }, "auth-off advice []", "etcdctl"},
		"auth declined here": {func(f *Facts) { f.Status.Auth, f.DeclinesAuth = joiner.AuthOff, true }, "", ""},
		"auth declined there": {func(f *Facts) {
			f.Status.Auth = joiner.AuthOff
			changeInfo(f, func(n *hostinfo.Info) { n.DeclinesAuth = true }, 3)
		}, "", ""},
		"logins": {func(f *Facts) { f.Logins = joiner.KeptLogins{Bytes: 1 << 30} }, "kept-logins soon []", "1.1 GB"},
		"a lost token": {func(f *Facts) {
			f.Status.Token = &joiner.TokenProblem{Kind: joiner.TokenLost, Text: "lost", Hint: "replace it"}
		}, "token-lost soon []", "Replace it"},
		"an outdated token in a group": {func(f *Facts) {
			f.Group, f.Status.Token = true, &joiner.TokenProblem{Kind: joiner.TokenOutdated, Text: "free slots", Hint: "repair it"}
		}, "token-outdated now []", "free slots"},
		"no discovery service in a group": {func(f *Facts) {
			f.Group, f.Status.Token = true, &joiner.TokenProblem{Kind: joiner.TokenUnreachable, Text: "down", Hint: "start it"}
		}, "token-unreachable soon []", "down"},
		"a standing new lists all members": {func(f *Facts) { listFirst(f, 3); f.FixedList.IsWhenEmptyFlag = false }, "", ""},
		"a standing new lacks a member": {func(f *Facts) {
			listFirst(f, 2)
			f.FixedList.IsWhenEmptyFlag = false
		}, "standing-new soon [n3]", "remove ELASTIC_ETCD_INITIAL_CLUSTER_STATE=new"},
		"an exposed key": {func(f *Facts) { f.Outlook.AdminKey.Text = "the key" }, "admin-key-exposed soon [n1]", "secret rotate"},
		"a standing new in the unit": {func(f *Facts) {
			f.Outlook.FixedList.PeerURLs = f.Status.Cluster.Members[0].PeerURLs
		}, "standing-new soon [n2 n3]", ""},
		"all members are listed": {func(f *Facts) { listFirst(f, 3) }, "", ""},
		"a member is not listed": {func(f *Facts) { listFirst(f, 2) }, "unlisted-member soon [n3]", "ELASTIC_ETCD_HOSTS"},
		"not listed in a hook":   {func(f *Facts) { listFirst(f, 2); f.HasHook = true }, "unlisted-member soon [n3]", "the hook's --hosts"},
		"stale hosts":            {func(f *Facts) { f.Status.StaleHosts = &joiner.StaleHosts{Members: 1, Size: 3} }, "stale-hosts soon []", "n3=10.0.0.3"},
		"stale hosts of a hook":  {func(f *Facts) { f.Status.StaleHosts = &joiner.StaleHosts{HasSecret: true, HasHook: true} }, "stale-hosts soon []", "put --hosts"},

		"syncs of 50 ms":  {func(f *Facts) { withSyncs(f, 5000, 0, 0) }, "", ""},
		"a few stalls":    {func(f *Facts) { withSyncs(f, 30, 19, 19) }, "", ""},
		"stalls in years": {func(f *Facts) { withSyncs(f, 1e6, 5000, 5000) }, "", ""},
		"a slow tail":     {func(f *Facts) { withSyncs(f, 1000, 20, 20) }, "slow-syncs soon [n2]", "20 of 1000 WAL fsyncs took more than 512 ms"},
		"always slow":     {func(f *Facts) { withSyncs(f, 100, 90, 0) }, "slow-syncs soon [n2]", "128 ms"},

		"clocks nearly agree":  {func(f *Facts) { f.ClockAhead[2] = 900 * time.Millisecond }, "", ""},
		"another clock is off": {func(f *Facts) { f.ClockAhead[2] = -time.Minute }, "clocks-apart soon [n2]", "1m0s"},
		"own clock is off":     {func(f *Facts) { f.ClockAhead[2], f.ClockAhead[3] = 59*time.Second, time.Minute }, "clocks-apart soon [n1]", ""},
		"two clocks":           {func(f *Facts) { f.ClockAhead = map[joiner.ID]time.Duration{1: 0, 2: time.Minute} }, "clocks-apart soon [n1 n2]", ""},
		"clock of no member":   {func(f *Facts) { f.ClockAhead = map[joiner.ID]time.Duration{1: 59 * time.Second, 2: time.Minute} }, "", ""},

		"80 ms away":  {func(f *Facts) { farAway(f, 80*time.Millisecond) }, "", ""},
		"130 ms away": {func(f *Facts) { farAway(f, 130*time.Millisecond) }, "timeouts-too-short soon [n1 n3]", "INTERVAL=150 and ETCD_ELECTION_TIMEOUT=1500"},
		"only the heartbeat is short": {func(f *Facts) {
			farAway(f, 300*time.Millisecond)
			changeInfo(f, func(n *hostinfo.Info) { n.ElectionMillis = 5000 }, 1, 2, 3)
		}, "timeouts-too-short advice [n1 n3]", ""},
		"far, timeouts unknown": {func(f *Facts) { farAway(f, time.Second); f.HostInfo = nil }, "", ""},
		"a peer was frozen":     {func(f *Facts) { farAway(f, time.Second); measure(f, 3, 1, time.Millisecond) }, "", ""},
		"a link was lost":       {func(f *Facts) { farAway(f, time.Second); f.AnswerTime[3] = time.Millisecond }, "", ""},
		"packets were lost, and /metrics is slow": {func(f *Facts) {
			farAway(f, time.Second)
			f.RoundTrip = map[joiner.ID]time.Duration{1: time.Millisecond, 3: time.Millisecond}
		}, "", ""},
		"packets were lost, and this host is far away": {func(f *Facts) { farAway(f, time.Second); withMedian(f, 0.0016) }, "", ""},
		"far by all measures": {func(f *Facts) {
			farAway(f, 130*time.Millisecond)
			withMedian(f, 0.2048)
			f.RoundTrip = map[joiner.ID]time.Duration{1: time.Millisecond, 3: 131 * time.Millisecond}
		}, "timeouts-too-short soon [n1 n3]", "130ms"},
		"election timeouts differ": {func(f *Facts) { changeInfo(f, func(n *hostinfo.Info) { n.ElectionMillis = 5000 }, 2) }, "timeouts-differ soon [n1 n2 n3]", "n2 has 100ms and 5s"},
		"own info is outdated":     {func(f *Facts) { f.OwnHostInfo = &hostinfo.Host{HeartbeatMillis: 500} }, "timeouts-differ soon [n1 n2 n3]", "TIMEOUT=2500"},
		"etcd rejects the values":  {func(f *Facts) { f.OwnHostInfo = &hostinfo.Host{HeartbeatMillis: 5000, ElectionMillis: 1000} }, "", ""},
		"older host info":          {func(f *Facts) { f.HostInfo[2] = hostinfo.Info{} }, "", ""},
		"beside PostgreSQL":        {func(f *Facts) { changeInfo(f, func(n *hostinfo.Info) { n.SharesDisk = true }, 1, 3) }, "shared-disk advice [n1 n3]", ""},
		"a unit requires etcd":     {func(f *Facts) { changeInfo(f, func(n *hostinfo.Info) { n.Dependents = "patroni.service" }, 2) }, "stops-with-etcd soon [n2]", "check-config"},

		"an expired client": {func(f *Facts) {
			f.ExpiredClients = []incident.Line{{Text: "10.0.0.7"}, {Text: "10.0.0.8"}, {Text: "10.0.0.7", Time: noon.Add(-time.Minute)}}
		}, "client-expired now [n1]", "from 10.0.0.7, 10.0.0.8, most recently 1m0s ago"},
		"no compaction": {func(f *Facts) {
			changeInfo(f, func(n *hostinfo.Info) { n.NeverCompacts = true }, 1, 3)
		}, "never-compacts advice [n1 n3]", "auto-compaction-retention to 1h. Then run on each host: elastic-etcd restart"},
		"no compaction, half full": {func(f *Facts) {
			f.OwnHostInfo, f.Settings.AllReport, member(f, 2).Details.DBInUse = &hostinfo.Host{NeverCompacts: true}, true, 500
		}, "never-compacts soon [n1]", "elastic-etcd config set auto-compaction-mode=periodic auto-compaction-retention=1h"},

		"archives here": {func(f *Facts) {
			f.OwnHostInfo, f.LeftArchives = &hostinfo.Host{LeftArchives: 1}, []string{"/my data/member.left-1"}
		}, "left-archives advice [n1]", "so you can delete it. Run: rm -r -- '/my data/member.left-1'"},
		"archives fill a disk": {func(f *Facts) {
			changeInfo(f, func(n *hostinfo.Info) { n.LeftArchives, n.ArchivesFillDisk = 9, true }, 2)
		}, "left-archives soon [n2]", "run on that host: elastic-etcd doctor"},
		"archives are still needed": {func(f *Facts) {
			f.OwnHostInfo = &hostinfo.Host{LeftArchives: 1}
			f.Status.Divergence = joiner.Divergence{Differing: []joiner.ID{2}, Outvoted: []joiner.ID{2}}
		}, "hashes-differ now [n2]; left-archives advice [n1]", "Delete it once"},

		"timer disabled": {func(f *Facts) {
			f.Units[maintainTimer] = generator.State{Load: "loaded", File: "disabled"}
			delete(f.HostInfo, 1)
		}, "timer-off soon [n1]", "enable --now elastic-etcd-maintain.timer"},
		"etcd disabled": {func(f *Facts) {
			f.Units[f.Unit] = generator.State{Load: "loaded", Active: "active", File: "disabled"}
		}, "unit-disabled advice [n1]", "systemctl enable etcd"},
		"quadlet without WantedBy=": {func(f *Facts) {
			f.Units[f.Unit] = generator.State{Load: "loaded", Active: "active", File: "generated"}
		}, "unit-disabled advice [n1]", "WantedBy=multi-user.target"},
		"quadlet with WantedBy=": {func(f *Facts) {
			f.Units[f.Unit] = generator.State{Load: "loaded", Active: "active", File: "generated", Wanted: true}
		}, "", ""},
		"snapshot timer stopped": {func(f *Facts) { f.Units[snapshotTimer] = generator.State{Load: "loaded", File: "enabled"} }, "timer-off soon [n1]", "snapshot.timer"},
		"frequent timer stopped": {func(f *Facts) {
			f.Units[frequentTimer] = generator.State{Load: "loaded"}
			f.Backup.Direct.Frequent.Since, f.Backup.Direct.Confirmed = f.Now.Add(-time.Hour), f.Now.Add(-3*time.Minute)
		}, "timer-off soon [n1]", "frequent.timer"},
		"frequent timer unwanted": {func(f *Facts) { f.Units[frequentTimer] = generator.State{Load: "loaded"} }, "", ""},
		"snapshot timer disabled": {func(f *Facts) { f.Units[snapshotTimer] = generator.State{Load: "loaded", File: "disabled"} }, "", ""},
		"maintain fails":          {func(f *Facts) { f.Units[maintainService] = generator.State{Active: "failed"} }, "timer-fails soon [n1]", "journalctl"},
		"no host info":            {func(f *Facts) { delete(f.HostInfo, 2) }, "timer-off soon [n2]", "systemctl"},
		"no host info yet": {func(f *Facts) {
			delete(f.HostInfo, 2)
			f.HealthSample[2] = etcdapi.HealthSample{Started: noon.Add(-time.Minute)}
		}, "", ""},
		"no info, no systemd": {func(f *Facts) { delete(f.HostInfo, 1); f.Units, f.HasSecret = nil, false }, "timer-off advice [n1]", "every minute"},

		"snapshot not uploaded":     {func(f *Facts) { f.LastUpload = backup.UploadNone }, "no-upload soon []", "SNAPSHOT_RECIPIENT"},
		"no upload configured":      {func(f *Facts) { f.LacksUpload = true }, "no-upload soon []", "not uploaded"},
		"uploaded by other means":   {func(f *Facts) { f.LacksUpload, f.LastUpload = true, backup.UploadDone }, "", ""},
		"empty bucket":              {func(f *Facts) { withEmptyBucket(f, time.Hour, hostinfo.SnapshotAwaited) }, "no-upload soon []", "has no snapshot"},
		"empty bucket, new cluster": {func(f *Facts) { withEmptyBucket(f, time.Minute, hostinfo.SnapshotAwaited) }, "", ""},
		"empty bucket, fixed hosts": {func(f *Facts) { withEmptyBucket(f, time.Hour, hostinfo.SnapshotRecent) }, "", ""},

		"one host has a snapshot": {func(f *Facts) { withSnapshots(f, time.Time{}, overdue, off) }, "", ""},
		"first snapshot awaited":  {func(f *Facts) { withSnapshots(f, time.Time{}, off, off, hostinfo.SnapshotAwaited) }, "", ""},
		"one host is unknown":     {func(f *Facts) { withSnapshots(f, time.Time{}, off, off, "") }, "", ""},
		"no snapshots":            {func(f *Facts) { withSnapshots(f, time.Time{}, off, off, off) }, "snapshot-old advice []", "enable --now"},
		"none, and no systemd":    {func(f *Facts) { withSnapshots(f, time.Time{}, off, off, off); f.Units = nil }, "snapshot-old advice []", "snapshot save"},
		"snapshot overdue":        {func(f *Facts) { withSnapshots(f, noon.Add(-5*day), off, overdue, off) }, "snapshot-old soon [n2]", "5 days old"},
	} {
		f := healthy(3)
		c.change(f)
		var got []string
		var texts string
		for _, r := range Find(*f) {
			got = append(got, fmt.Sprint(r.Code, " ", r.Urgency, " ", r.Members))
			texts += r.Text + "\n" + r.Advice().String() + "\n"
			if r.Text == "" || r.Remedy.String() == "" {
				t.Errorf("%s: %+v lacks a text", name, r)
			}
		}
		if strings.Join(got, "; ") != c.want || !strings.Contains(texts, c.says) {
			t.Errorf("%s: got %q, want %q with %q in:\n%s", name, got, c.want, c.says, texts)
		}
	}
}

func withEmptyBucket(f *Facts, age time.Duration, state hostinfo.Snapshots) {
	f.BucketIsEmpty = true
	withSnapshots(f, time.Time{}, state, state, state)
	for _, m := range f.Status.Cluster.Members {
		f.HealthSample[m.ID] = etcdapi.HealthSample{Started: noon.Add(-age)}
	}
}

func TestCodesAreDocumented(t *testing.T) {
	read := func(file string) string {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}

	matches := func(pattern, text string) (all []string) {
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			all = append(all, match[1])
		}
		return all
	}

	var codes []string
	files, _ := filepath.Glob("*.go")
	for _, file := range files {
		codes = append(codes, matches(`\bCode = "([a-z-]+)"`, read(file))...)
	}

	_, section, _ := strings.Cut(read("../../../docs/reference/doctor.md"), "\n## Risks\n")
	own, rest, _ := strings.Cut(section, "\n## ")
	for _, code := range codes { // those about Patroni have their own section
		if !strings.Contains(own+rest, "`"+code+"`") {
			t.Errorf("docs/reference/doctor.md lacks %s", code)
		}
	}

	rows := matches("(?m)^\\| `([a-z-]+)` \\|", own)
	for _, row := range rows {
		if !slices.Contains(codes, row) {
			t.Errorf("docs/reference/doctor.md has %s, which is no code", row)
		}
	}

	if len(rows) == 0 {
		t.Error("docs/reference/doctor.md has no table of risks")
	}
}
