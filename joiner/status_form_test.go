package joiner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// survivor returns what host 1 of three sees while no other one answers.
func survivor() Observation {
	var members []Member
	for id := ID(1); id <= 3; id++ {
		url := fmt.Sprintf("https://10.0.0.%d:", id)
		members = append(members,
			Member{ID: id, Name: "n" + id.String(), PeerURLs: []string{url + "2380"}, ClientURLs: []string{url + "2379"}})
	}

	members[0].Health.Reached = members[0].ClientURLs[0]
	return Observation{
		Contacts: 6,
		Views:    []View{{From: members[0].PeerURLs[0], ClusterID: 0xc1, Members: members}},
		Disk:     Disk{State: DiskData, ClusterID: 0xc1, MemberID: 1, Members: members, Running: true},
	}
}

func stopOwnEtcd(o *Observation) {
	o.Views, o.Disk.Running, o.Disk.Members[0].Health = nil, false, Health{}
}

func TestOtherFailuresOfTLSDoNotBlameTheSecret(t *testing.T) {
	failure := Failure{URL: "https://10.0.0.2:2380", Error: "x509", Denied: TLSFailed}
	if got := failure.otherSecretForm(nil); got != nil {
		t.Errorf("otherSecretForm() = %+v, want nil", *got)
	}
}

func TestFormNamesAllHostsWithTheOtherSecret(t *testing.T) {
	all := []Failure{
		{URL: "https://10.0.0.2:2380", Secret: "a"},
		{URL: "https://10.0.0.1:2379", Secret: "a"},
		{URL: "https://10.0.0.1:2380", Secret: "a"},
		{URL: "https://10.0.0.4:2380"},
	}
	const want = "10.0.0.1 and 10.0.0.2 have another secret than this host"
	if got := all[0].otherSecretForm(all).Verdict; got != want {
		t.Errorf("the verdict is %q, want %q", got, want)
	}
}

func TestFormWithoutQuorum(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Observation)
		want   []string // in this order
		not    string
	}{
		"two hosts are off": {func(*Observation) {}, []string{
			"No quorum", "Only n1 (this host) answers", "start n2 and n3", "2379 and 2380", "recover --lost=n2,n3",
		}, "systemctl"},
		"etcd is stopped here too": {stopOwnEtcd, []string{
			"No member answers", "this host: systemctl start --no-block etcd.service", "start n2 and n3", "recover --lost",
		}, "No quorum"},
		"one host is off, and one etcd is stopped": {func(o *Observation) { o.Disk.Members[1].Health.Refused = true },
			[]string{"start etcd on n2: systemctl", "start n3. If it is on"}, "start n2"},
		"an outvoted member is stopped": {func(o *Observation) {
			o.Disk.Members[1].Health.Refused, o.Divergence.Outvoted = true, []ID{o.Disk.Members[1].ID}
		}, []string{"The data of n2 differs", "start n3", "recover --lost=n2,n3"}, "start etcd on n2"},
		"this host would complete the quorum": {func(o *Observation) {
			o.Disk.Running, o.Disk.Members[0].Health, o.Disk.Members[1].Health.Reached = false, Health{}, "https://n2"
		}, []string{"Only n2 answers", "start etcd on this host"}, "recover"},
		"a partition": {func(o *Observation) { o.Disk.Members[1].Health.Reached = "https://n2" },
			[]string{"Enough members answer", "the port 2380"}, "recover"},
		"a name does not resolve": {func(o *Observation) {
			o.Failures = []Failure{{URL: "https://n2:2380", Request: FailedRequest{Cause: "no such host", Unresolved: true}}}
		}, []string{"getent hosts n2"}, "recover"},
		"a machine ID": {func(o *Observation) { o.Disk.Members[1].Name = strings.Repeat("a1", 16) },
			[]string{"start 10.0.0.2 and n3", "--lost=a1a1"}, "start a1"},
		"another secret": {func(o *Observation) {
			stopOwnEtcd(o)
			o.Failures = []Failure{{URL: "https://10.0.0.2:2380", Error: "x509", Denied: TLSFailed, Secret: "0badc0de"}}
		}, []string{"10.0.0.2 has another secret than this host", "run setup there again"}, "x509"},
		"the only member is stopped": {func(o *Observation) {
			stopOwnEtcd(o)
			o.Disk.Members = o.Disk.Members[:1]
		}, []string{"etcd is down", "only one member", "start etcd on this host"}, "cut off"},
		"no setup": {func(o *Observation) { *o = Observation{} }, []string{"This host is not set up yet"}, "source"},
	} {
		t.Run(name, func(t *testing.T) {
			p, o := Policy{Unit: "etcd.service", HasSecret: true}, survivor()
			c.change(&o)
			s, _ := StatusOf(p, o)
			why, _ := WhyNoStatus(p, o, s)
			f := why.Form()
			if f == nil {
				t.Fatalf("%q has no form, want one", why.Text)
			}

			text := strings.Join(append([]string{f.Verdict, f.Effect, f.Cause}, advice.Strings(f.Steps)...), "\n")
			rest, found := text, false
			for _, want := range c.want {
				if _, rest, found = strings.Cut(rest, want); !found {
					t.Fatalf("the form is\n%s\nwant %q in this order", text, c.want)
				}
			}
			if strings.Contains(text, c.not) {
				t.Errorf("the form is\n%s\nwant it without %q", text, c.not)
			}
			if why.WithHint(advice.Text("new")).Form() != nil {
				t.Error("the form outlives its hint, want a new hint to drop it")
			}
		})
	}
}

func TestFormOfAStopThatWouldCostTheQuorum(t *testing.T) {
	for name, c := range map[string]struct {
		third Health
		want  string // the first step, or "" for no form
	}{
		"its etcd is stopped": {Health{Refused: true}, "start etcd on n3: systemctl start --no-block etcd.service"},
		"its host is off": {Health{},
			"start n3. If it is on, check etcd there, the network, and the firewall for the ports 2379 and 2380."},
		"it lags":       {Health{Reached: "https://n3"}, ""},
		"TLS fails":     {Health{Unclear: "TLS failure"}, ""},
		"it is healthy": {Health{Reached: "https://n3", Following: true}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			o := survivor()
			members := o.Disk.Members
			members[0].Health.Following = true
			members[1].Health = Health{Reached: "https://n2", Following: true}
			members[2].Health = c.third
			o.Views, o.Clusters = nil, []Cluster{{ID: 0xc1, Leader: 2, Members: members}}

			p := Policy{Unit: "etcd.service"}
			for _, plan := range []Plan{DecideHold(p, o), DecideLeave(p, o)} {
				got := ""
				if f := plan.Form(); f != nil {
					got = f.Steps[0].String()
				}
				if got != c.want {
					t.Errorf("%s: the first step is %q, want %q", plan.Text, got, c.want)
				}
			}
		})
	}
}

func TestDamagedSoleMemberIsNotRepaired(t *testing.T) {
	form := Disk{State: DiskDamaged, MemberID: 1}.damageForm(Policy{Size: 1})
	if first := form.Steps[0].String(); strings.Contains(first, "repair") || strings.Contains(form.Effect, "others") {
		t.Errorf("the form has %q and %q, want no repair, and nothing about other members", form.Effect, first)
	}
}
