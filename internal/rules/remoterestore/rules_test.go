package remoterestore

import (
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

var (
	codec = Codec{Keys: signed.Keys{"0badcafe": []byte("key")}, Token: "s3://backups/etcd/3-0123456789abcdef0123456789abcdef"}
	self  = Host{Name: "n4", PeerURLs: []string{"https://10.0.0.4:2380"}}

	sampleOffer   = Offer{Header{1, codec.Token}, self, "NONCE", "age1pq1sample", "absent", "downloading the snapshot", nil, ""}
	sampleRequest = Request{Header{1, codec.Token}, Failed, self, "NONCE", Snapshot{Name: "etcd.db.age", Size: 20480, SHA256: "aa", HeaderSHA256: "bb", Key: []byte("wrapped")},
		0xc0ffee, "no space", false, "", ""}
)

func sample(t *testing.T, name string) []byte {
	t.Helper()
	stored, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return stored
}

func TestStoredFormats(t *testing.T) {
	if got, err := codec.Offer(sample(t, "offer-1.json")); err != nil || !reflect.DeepEqual(got, sampleOffer) {
		t.Errorf("got the offer %+v, %v", got, err)
	}
	if got := codec.Record(sample(t, "request-1.json"), 0); !reflect.DeepEqual(got.Request, sampleRequest) {
		t.Errorf("got the request %+v", got)
	}
}

func TestOnlySignedRequestsOfThisTokenAreValid(t *testing.T) {
	otherSecret := Codec{signed.Keys{"00000001": []byte("other")}, codec.Token}
	rotating := Codec{signed.Keys{"00000001": []byte("other"), "0badcafe": []byte("key")}, codec.Token}
	for want, stored := range map[string][]byte{
		"not written by elastic-etcd": []byte("garbage"),
		"not signed with the secret":  otherSecret.SignRequest(sampleRequest),
		"is wrong":                    codec.SignOffer(sampleOffer),
		"another token":               Codec{codec.Keys, "s3://backups/other"}.SignRequest(sampleRequest),
		"unknown state":               codec.SignRequest(Request{State: "paused"}),
		"a later release":             signed.Sign(codec.Keys, records.RestoreRequest.Kind, []byte(`{"format":2}`)),
	} {
		if r := codec.Record(stored, 0); !strings.Contains(r.Invalid, want) || r.State != "" {
			t.Errorf("want %q, got %+v", want, r)
		}
	}

	longest := sampleRequest.Ended(Failed, strings.Repeat("\x00", MaxSize))
	if r := rotating.Record(codec.SignRequest(longest), 0); r.Invalid != "" {
		t.Errorf("a request with one of two secrets and a long reason is invalid: %s", r.Invalid)
	}
}

func heartbeat(cluster joiner.ID, age time.Duration, stopped bool) Life {
	return Life{Heartbeat: buckettoken.Heartbeat{Marker: buckettoken.Marker{Cluster: cluster, Stopped: stopped}, Exists: true, Verified: true, Age: age}}
}

var (
	gone    = heartbeat(1, time.Hour, false)
	beating = heartbeat(1, time.Minute, false)
	answers = Life{Heartbeat: gone.Heartbeat, Answers: "https://10.0.0.1:2379"}
)

func inState(s State) Record {
	return Record{State: s, Host: self, Nonce: "NONCE", Cluster: 2, Digest: string(s)}
}

func TestDecideHost(t *testing.T) {
	for name, c := range map[string]struct {
		HostView
		want HostStep
	}{
		"before the bootstrap":      {HostView{Empty: true}, HostWait},
		"only snapshots are left":   {HostView{Empty: true, Life: Life{HasSnapshots: true}}, HostOffer},
		"the cluster is gone":       {HostView{Empty: true, Life: gone}, HostOffer},
		"a partition":               {HostView{Empty: true, Life: beating}, HostWait},
		"a member answers":          {HostView{Empty: true, Life: answers}, HostWait},
		"a member has just stopped": {HostView{Empty: true, Life: heartbeat(1, time.Minute, true)}, HostWait},
		"nobody contradicts it":     {HostView{Empty: true, Life: heartbeat(1, stoppedGrace, true)}, HostOffer},
		"requested":                 {HostView{Empty: true, Life: gone, Nonce: "NONCE", Record: inState(Requested)}, HostRestore},
		"a member is back":          {HostView{Empty: true, Life: beating, Nonce: "NONCE", Record: inState(Requested)}, HostFail},
		"restarted":                 {HostView{Empty: true, Life: gone, Record: inState(Requested)}, HostFail},
		"crash before the rename":   {HostView{Empty: true, Life: gone, Record: inState(Committed)}, HostFail},
		"crash after the rename":    {HostView{Life: gone, Record: inState(Committed)}, HostWait},
		"the old cluster beats":     {HostView{Life: beating, Record: inState(Committed)}, HostWait},
		"the new cluster beats":     {HostView{Life: heartbeat(2, 0, false), Record: inState(Committed)}, HostFinish},
		"has data":                  {HostView{Life: gone, Nonce: "NONCE", Record: inState(Requested)}, HostExit},
	} {
		c.Self = self
		if got, _ := DecideHost(c.HostView); got != c.want {
			t.Errorf("%s: got step %d, want %d", name, got, c.want)
		}
	}
}

func view(first string, r Record, l Life, offers []Offer) CommandView {
	return CommandView{First: first, Record: r, Life: l, Offers: offers}
}

func TestDecideCommand(t *testing.T) {
	offer := func(after string) []Offer { return []Offer{{Nonce: "NONCE", After: after}} }
	garbage := func(age time.Duration) Record { return Record{Digest: "x", Invalid: "garbage", Age: age} }
	for name, c := range map[string]struct {
		CommandView
		want CommandStep
	}{
		"the first disaster":      {view("absent", NoRecord, gone, offer("absent")), CommandRequest},
		"a second disaster":       {view("done", inState(Done), gone, offer("done")), CommandRequest},
		"before the bootstrap":    {view("absent", NoRecord, Life{}, nil), CommandFailed},
		"an outdated offer":       {view("done", inState(Done), gone, offer("absent")), CommandWait},
		"a partition":             {view("absent", NoRecord, beating, offer("absent")), CommandWait},
		"a member answers":        {view("absent", NoRecord, answers, offer("absent")), CommandRunning},
		"another was faster":      {view("absent", inState(Requested), gone, offer("absent")), CommandFollow},
		"and has finished":        {view("absent", inState(Done), beating, offer("done")), CommandDone},
		"and has failed":          {view("absent", inState(Failed), gone, offer("failed")), CommandFailed},
		"finished long ago":       {view("committed", inState(Done), gone, nil), CommandFailed},
		"the host is gone":        {view("requested", inState(Requested), gone, nil), CommandWithdraw},
		"gone after its commit":   {view("committed", inState(Committed), gone, nil), CommandFollow},
		"garbage":                 {view("x", garbage(time.Minute), gone, offer("x")), CommandUnknown},
		"older than a rotation":   {view("x", garbage(2*time.Hour), gone, offer("x")), CommandRequest},
		"deleted during this run": {view("committed", NoRecord, gone, offer("absent")), CommandFailed},
	} {
		if got := DecideCommand(c.CommandView); got.Step != c.want {
			t.Errorf("%s: got %+v, want step %d", name, got, c.want)
		}
	}
}

func TestOnlyTheOpenRequestOfTheOfferProceeds(t *testing.T) {
	for _, state := range []State{Requested, Committed, Done, Failed, Withdrawn} {
		for _, nonce := range []string{"NONCE", "OTHER"} {
			r, isOwn := inState(state), nonce == "NONCE"
			if _, err := Commit(r, nonce, 2); (err == nil) != (isOwn && r.IsOpen()) {
				t.Errorf("the commit of a request that is %s, with the nonce %s: %v", state, nonce, err)
			}
			if err := CheckBeforePlacing(r, nonce, gone); (err == nil) != (isOwn && state == Committed) {
				t.Errorf("the last check of a request that is %s, with the nonce %s: %v", state, nonce, err)
			}
		}
	}
}

func TestOnlyAVerifiedHeartbeatOutlivesAnInvalidRequest(t *testing.T) {
	forged := gone
	forged.Heartbeat.Verified = false
	for name, c := range map[string]struct {
		life Life
		age  time.Duration
		want bool
	}{
		"a later heartbeat":  {gone, 2 * time.Hour, false},
		"in the same second": {gone, time.Hour, true},
		"a forged heartbeat": {forged, 2 * time.Hour, true},
		"no heartbeat":       {Life{HasSnapshots: true}, 2 * time.Hour, true},
	} {
		if got := MayHaveData(Record{Invalid: "garbage", Age: c.age}, c.life); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestRepeatedCommand(t *testing.T) {
	unreachable := func(v *CommandView) { v.Serves, v.Life.Answers = false, "" }
	for name, c := range map[string]struct {
		change func(*CommandView)
		want   CommandStep
	}{
		"the cluster serves":        {func(*CommandView) {}, CommandRepeated},
		"another snapshot":          {func(v *CommandView) { v.WantsOther = true }, CommandRunning},
		"much later":                {func(v *CommandView) { v.Record.Age = repeatWindow }, CommandRunning},
		"another cluster":           {func(v *CommandView) { v.Life.Heartbeat.Cluster = 3 }, CommandRunning},
		"no quorum":                 {func(v *CommandView) { v.Serves, v.BeatsAgain = false, true }, CommandRunning},
		"it may just have died":     {unreachable, CommandWait},
		"it runs behind a firewall": {func(v *CommandView) { unreachable(v); v.BeatsAgain = true }, CommandRepeated},
		"it powers off":             {func(v *CommandView) { unreachable(v); v.BeatsAgain, v.Life.Heartbeat.Stopped = true, true }, CommandWait},
	} {
		v := view("done", inState(Done), heartbeat(2, 0, false), nil)
		v.Serves, v.Life.Answers = true, "https://10.0.0.4:2379"
		c.change(&v)
		if got := DecideCommand(v); got.Step != c.want {
			t.Errorf("%s: got %+v, want step %d", name, got, c.want)
		}
	}
}

func TestCapableHostIsPreferred(t *testing.T) {
	older, capable := Offer{Nonce: "OLDER", After: "absent"}, Offer{Nonce: "CAPABLE", After: "absent", Capabilities: Capabilities()}
	v := CommandView{First: "absent", Record: NoRecord, Life: gone, Offers: []Offer{older}}
	if got := DecideCommand(v); got.Offer.Nonce != "OLDER" {
		t.Errorf("with only an older host: %+v", got)
	}
	v.Offers = []Offer{older, capable, older}
	if got := DecideCommand(v); got.Step != CommandRequest || got.Offer.Nonce != "CAPABLE" {
		t.Errorf("with both: %+v", got)
	}
}

var sampleReport = Report{Notes: []Note{{"deleted /service/pg/leader", false}, {"auth is off", true}}, Alarms: []string{"NOSPACE"}}

func TestReportNeedsASecretAndItsRequest(t *testing.T) {
	stored := sample(t, "report-1.json")
	rotating := Codec{Keys: signed.Keys{"00000001": []byte("other"), "0badcafe": []byte("key")}}
	if got, err := rotating.Report("NONCE", stored); err != nil || !reflect.DeepEqual(got, sampleReport) {
		t.Errorf("got %+v, %v", got, err)
	}
	if _, err := codec.Report("OTHER", stored); err == nil {
		t.Error("it is valid for another request")
	}
	if _, err := (Codec{Keys: signed.Keys{"0badcafe": []byte("guess")}}).Report("NONCE", stored); err == nil {
		t.Error("it can be read without the secret")
	}
}

func TestStoredFormatsWithCapabilities(t *testing.T) {
	offer, request := sampleOffer, sampleRequest
	offer.Capabilities, offer.SnapshotBucket = []Capability{"patroni", "directory"}, "s3://other/etcd?region=eu-west-1"
	request.AsIs, request.Snapshot.Directory = true, "s3://other/etcd/snapshots?region=eu-west-1"
	if got, err := codec.Offer(sample(t, "offer-1-capabilities.json")); err != nil || !reflect.DeepEqual(got, offer) {
		t.Errorf("got the offer %+v, %v", got, err)
	}
	if got := codec.Record(sample(t, "request-1-directory.json"), 0); !reflect.DeepEqual(got.Request, request) {
		t.Errorf("got the request %+v", got)
	}
}

func TestStoredRequestForAMoment(t *testing.T) {
	request := sampleRequest
	request.At, request.Snapshot.Revision, request.Snapshot.FileName = "2026-12-29T13:05:00Z", 41, "etcd-20261229T130600Z-c0ffee-r50.db"
	if got := codec.Record(sample(t, "request-1-moment.json"), 0); !reflect.DeepEqual(got.Request, request) {
		t.Errorf("got the request %+v", got)
	}
}
