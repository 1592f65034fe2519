package setup

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdproc"
	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestWarnOfOtherEtcds(t *testing.T) {
	for name, c := range map[string]struct {
		unit            string
		isMember, warns bool
	}{
		"in a shell":             {warns: true},
		"in another unit":        {unit: "dcs.service", warns: true},
		"the package's own etcd": {unit: "etcd.service"},
		"a later run":            {isMember: true},
	} {
		r := &run{unit: "etcd.service"}
		r.warnOfOtherEtcds([]etcdproc.Server{{PID: 7, Unit: c.unit}}, data{isMember: c.isMember}, false)
		if got := len(r.report.Warnings) > 0; got != c.warns {
			t.Errorf("%s: the warnings are %q, but want one: %t", name, r.report.Warnings, c.warns)
		}
	}
}

func TestListWarnings(t *testing.T) {
	const own, other = "https://10.0.0.1:2380", "https://10.0.0.2:2380"
	for _, c := range []struct {
		hosts  string
		size   int
		listed string
		founds bool
		want   string
	}{
		{"10.0.0.1", 1, own, true, ""},
		{"10.0.0.1,10.0.0.2", 2, own, true, "stops if either"},
		{"10.0.0.1 10.0.0.2 10.0.0.3", 3, own, true, ""},
		{"10.0.0.1", 4, own, false, "use 3 or 5 hosts"},
		{"10.0.0.1", 6, own, false, "use 5 or 7 hosts"},
		{"etcd.example.com", 0, own, false, ""},
		{"db1 db2 db3", 3, own, true, ""},
		{"db1,10.0.0.2,db3", 3, own, true, ""},
		{"10.0.0.1 db2 10.0.0.3", 3, own, true, ""},
		{"10.0.0.1 db1\n10.0.0.2 db2\n10.0.0.3 db3\n", 6, own, true, "--hosts 10.0.0.1,10.0.0.2,10.0.0.3"},
		{"10.0.0.1\tdb1.example.com db1\n10.0.0.2\tdb2.example.com db2", 6, own, true, "--hosts 10.0.0.1,10.0.0.2"},
		{"db1 10.0.0.1,db2 10.0.0.2", 4, own, true, "--hosts 10.0.0.1,10.0.0.2"},
		{"10.0.0.2", 1, other, true, "is not in the list"},
		{"10.0.0.2", 1, other, false, ""},
	} {
		got := strings.Join(listWarnings(c.hosts, []string{c.listed}, joiner.Policy{Size: c.size, PeerURLs: []string{own}}, c.founds), "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestBootstrapDiffers(t *testing.T) {
	d := joiner.Disk{MemberID: 1, Record: &joiner.BootstrapRecord{Token: "one"}, Members: []joiner.Member{{ID: 1, PeerURLs: []string{"a"}}, {ID: 2, PeerURLs: []string{"b"}}}}
	for _, c := range []struct {
		token, listed, own string
		want               bool
	}{
		{"", "a b", "a", false},
		{"", "b a", "a", false},
		{"", "", "a", false},
		{"", "a c", "a", true},
		{"", "a b c", "a", true},
		{"", "a b", "b", true},
		{"one", "", "b", false},
		{"two", "", "a", true},
	} {
		if got := bootstrapDiffers(d, c.token, strings.Fields(c.listed), []string{c.own}); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func warns(r Report, text string) bool {
	return slices.ContainsFunc(advice.Strings(r.Warnings), func(w string) bool { return strings.Contains(w, text) })
}

func TestGroupRejectsNew(t *testing.T) {
	h := newHost(t)
	inGroup := h.request().with("group", "true").with("snapshot-bucket", "no")
	byState := inGroup.with("initial-cluster-state", "new")
	byState.New = false
	for _, req := range []Request{inGroup, byState} {
		_, err := h.leavesNoTrace(req)
		h.wantError(err, exit.CodeUsage, "--new cannot be combined with --group")
	}

	report, err := h.run(inGroup.with("discovery", "https://discovery.example.org/token"))
	h.must(err)
	if report.hasAction(AllowBootstrap) {
		t.Error("a host with a token has kept --new")
	}

	_, err = h.leavesNoTrace(h.request().with("hosts", "127.89.0.1"))
	h.wantError(err, exit.CodeUsage, "--group=false")
	_, err = h.run(h.request().with("hosts", "127.89.0.1").with("group", "false"))
	h.must(err)
	if !h.has(markFile) {
		t.Errorf("--group=false does not allow --new:\n%s", h.read(confwrite.Path))
	}
}

func TestGroupDropsTheSizeOfTheList(t *testing.T) {
	for size, stays := range map[string]bool{"3": false, "5": true} {
		r := run{Flags: confwrite.Flags{"group": "true"}, root: newHost(t).root}
		dropped := r.obsoleteVariables("ELASTIC_ETCD_HOSTS=" + founders + "\nELASTIC_ETCD_CLUSTER_SIZE=" + size + "\n")
		if slices.Contains(dropped, "ELASTIC_ETCD_CLUSTER_SIZE") == stays {
			t.Errorf("three hosts and the size %s: dropped %v", size, dropped)
		}
	}
}

func TestHealthCheckWarning(t *testing.T) {
	const noListener = "set ETCD_LISTEN_METRICS_URLS"
	for listener, want := range map[string]string{
		"":                      noListener,
		"http://127.0.0.1:2381": noListener,
		"https://0.0.0.0:2381":  noListener,
		"http://0.0.0.0:9000":   HealthPath + " on port 9000",
	} {
		h := newHost(t)
		h.etcdEnv = map[string]string{"ETCD_LISTEN_METRICS_URLS": listener}
		line := Request{Flags: confwrite.Flags{"hosts": founders, "snapshot-bucket": "no"}, Secret: h.secret}
		report, err := h.run(line.with("group", "true"))
		if err != nil || !warns(report, want) {
			t.Errorf("%q: want %q, got %q, %v", listener, want, report.Warnings, err)
		}
		if report, err = h.run(line.with("group", "false")); err != nil || warns(report, "health check") {
			t.Errorf("%q without a group: %q, %v", listener, report.Warnings, err)
		}
	}
}

func TestTokenWarnings(t *testing.T) {
	h, s3 := newHost(t), fakes3.Start(t)
	const prefix = "etcd/3-0123456789abcdef0123456789abcdef"
	s := settings.Settings{Bucket: bucket.Config{Root: h.root, Env: environ.Vars{"AWS_EC2_METADATA_DISABLED=true"}}}
	want := func(store *bucket.Store, text string) {
		t.Helper()
		s.Sources.Bootstrap.Bucket = store
		if got := fmt.Sprint(TokenWarnings(t.Context(), s, fakes3.Env())); !strings.Contains(got, text) {
			t.Errorf("got %s, want %q", got, text)
		}
	}

	want(nil, "[]")
	want(s3.Store(t, prefix), "no keys for the bucket") // although the shell has some
	h.write(bucket.DefaultCredentialsFile, fakes3.CredentialsFile, 0o600)
	want(s3.Store(t, prefix), `"s3://backups/etcd/3-012345..." cannot be used: `+buckettoken.TokenObject+" is missing")

	at, err := tokenstore.Create(t.Context(), s3.Store(t, "etcd"), 3)
	h.must(err)
	want(s3.Store(t, at.Prefix), "[]")
	s3.SetFault(fakes3.Status(http.StatusForbidden, "AccessDenied"))
	want(s3.Store(t, at.Prefix), "AccessDenied")
}

func TestMistakesAreOnOneLine(t *testing.T) {
	h := newHost(t)
	h.write("/etc/elastic-etcd/elastic-etcd.conf.d/keys.conf", "AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b\n", 0o644)
	_, err := h.run(h.request())
	if got := fmt.Sprint(err); strings.Count(got, "would be passed on to etcd") != 2 || strings.Contains(got, "\n") {
		t.Errorf("got %q", got)
	}
}

func TestCheckUpload(t *testing.T) {
	const (
		token     = "ELASTIC_ETCD_DISCOVERY=s3://backups/etcd/3-token"
		bucket    = "ELASTIC_ETCD_SNAPSHOT_BUCKET="
		recipient = "ELASTIC_ETCD_SNAPSHOT_RECIPIENT=age1key"
		fine      = "[] <nil>"
	)
	for _, c := range []struct {
		vars environ.Vars
		want string
	}{
		{environ.Vars{"ELASTIC_ETCD_SNAPSHOT_RUN=/usr/local/bin/etcd-upload", recipient}, fine},
		{environ.Vars{token, recipient}, fine},
		{environ.Vars{bucket + "s3://backups", recipient}, fine},
		{nil, fine},
		{environ.Vars{token}, "[snapshots are not uploaded to the bucket of the token, because they are not encrypted"},
		{environ.Vars{token, bucket + "no"}, fine},
		{environ.Vars{bucket + "s3://backups"}, "[] only encrypted snapshots are uploaded"},
		{environ.Vars{bucket + "backups", recipient}, "[] the bucket for snapshots: the URL of a bucket has the form"},
		{environ.Vars{bucket + "s3://backups/etcd.db", recipient}, "[] the bucket for snapshots must be a directory"},
	} {
		warnings, err := checkUpload(c.vars)
		if got := fmt.Sprint(warnings, err); !strings.HasPrefix(got, c.want) {
			t.Errorf("%q: got %s", c.vars, got)
		}
	}
}

func TestUploadProgramOfANewClusterNeedsARecipient(t *testing.T) {
	h := newHost(t)
	h.write(confwrite.Path+".d/upload.conf", "ELASTIC_ETCD_SNAPSHOT_RUN=/usr/local/bin/etcd-upload\n", 0o644)
	_, err := h.run(h.request())
	h.wantError(err, exit.CodeUsage, "only encrypted snapshots are passed")
}

func TestNewGroupNeedsAnUpload(t *testing.T) {
	h := newHost(t)
	line := Request{Flags: confwrite.Flags{"hosts": founders, "group": "true"}, Secret: h.secret}
	_, err := h.run(line)
	h.wantError(err, exit.CodeUsage, "nothing would upload the snapshots")
	if _, err = h.run(line.with("snapshot-bucket", "no")); err != nil {
		t.Errorf("without backups on purpose: %v", err)
	}
}
