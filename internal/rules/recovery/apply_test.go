package recovery

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestApplyCases: the cases in testdata/apply show the next step of a plan on a host. All members without a line are
// lost. After an intended change, run it with -rewrite and read the diff.
func TestApplyCases(t *testing.T) {
	datadriven.Walk(t, "testdata/apply", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			p := planOf(t, d)
			if d.Cmd == "verify" {
				return verified(p, readRunning(t, d, p))
			}
			h, confirmed := readHost(t, d, p)
			step, err := p.Next(h, confirmed)
			if err != nil {
				return strings.ReplaceAll(refusal(err), p.ID, "12345678")
			}
			return string(step)
		})
	})
}

// TestAsksOthers: no host accepts writes before it has checked whether another host was recovered at the same time.
// This also applies if etcd has started since the disk was read.
func TestAsksOthers(t *testing.T) {
	p := Plan{ID: "this", Chosen: Survivor{Member: 1}}
	for _, c := range []struct {
		name string
		h    Host
		want bool
	}{
		{"before any change", Host{Member: 1}, true},
		{"a barred host", Host{Member: 2}, false},
		{"begun, and etcd is down", Host{Member: 1, Begun: "this"}, false},
		{"etcd runs", Host{Member: 1, Begun: "this", Running: true}, true},
		{"etcd runs on the old list", Host{Member: 1, Begun: "this", Running: true, Open: true}, false},
		{"etcd has just started", Host{Member: 1, Begun: "this", Quorum: []joiner.ID{1}}, true},
		{"only another host serves", Host{Member: 1, Begun: "this", Quorum: []joiner.ID{2}}, false},
		{"another plan", Host{Member: 1, Begun: "that", Running: true}, false},
	} {
		if got := p.AsksOthers(c.h); got != c.want {
			t.Errorf("%s: got %v", c.name, got)
		}
	}
}

// planOf makes the plan of the survivors in the lines of a case.
func planOf(t *testing.T, d *datadriven.TestData) Plan {
	t.Helper()
	c := testCase{Learner: true}
	for line := range strings.Lines(d.Input) {
		name, args, err := datadriven.ParseLine(line)
		if err != nil {
			d.Fatalf(t, "%s: %v", line, err)
		}
		c.survivors = append(c.survivors, readSurvivor(t, name, args))
	}

	for _, m := range newestFirst(c.survivors)[0].allMembers() {
		if !(input{survivors: c.survivors}).hasFile(m.ID) {
			c.Lost = append(c.Lost, m.Name)
		}
	}

	p, err := Choose(c.survivors, c.Options)
	if err != nil {
		d.Fatalf(t, "%v", err)
	}

	return p
}

// readHost reads the first line of a case, such as "next on=n1 confirm running".
func readHost(t *testing.T, d *datadriven.TestData, p Plan) (h Host, confirmed string) {
	t.Helper()
	h.Cluster = p.Cluster
	for _, arg := range d.CmdArgs {
		text := strings.Join(arg.Vals, ",")
		switch arg.Key {
		case "on":
			h.Member = idOf(text)
			for _, s := range p.Survivors {
				if s.Member == h.Member {
					h.Data = s
				}
			}
		case "of":
			h.Cluster = idOf(text)
		case "fresh":
			h = Host{}
		case "archived":
			h = Host{Archived: true}
		case "changed":
			h.Data.LastIndex++
		case "running":
			h.Running = true
		case "begun":
			h.Begun = planNamed(text, p)
		case "open":
			h.Open = true
		case "mark":
			h.Mark = planNamed(text, p)
		case "elsewhere":
			h.Elsewhere = text
		case "quorum":
			for _, name := range arg.Vals {
				h.Quorum = append(h.Quorum, idOf(name))
			}
		case "confirm":
			confirmed = planNamed(text, p)
		default:
			d.Fatalf(t, "%s is not known", arg.Key)
		}
	}

	return h, confirmed
}

// planNamed returns text as the ID of another plan, or the ID of p if text is empty.
func planNamed(text string, p Plan) string {
	if text == "" {
		return p.ID
	}
	return text
}

// readRunning reads a cluster, such as "verify members=(n1, n4) mark differs=n4 silent=n4".
func readRunning(t *testing.T, d *datadriven.TestData, p Plan) Running {
	t.Helper()
	r := Running{Revision: 99}
	for _, arg := range d.CmdArgs {
		switch text := strings.Join(arg.Vals, ","); arg.Key {
		case "members":
			for _, m := range members(arg.Vals...) {
				r.Members = append(r.Members, joiner.Member{ID: m.ID, Name: m.Name, Learner: m.Learner})
				r.Copies = append(r.Copies, Copy{Member: m.ID, Hash: 7})
			}
		case "mark":
			r.Mark.Plan = planNamed(text, p)
		case "unfinished":
			r.Unfinished = true
		case "differs", "silent":
			for i := range r.Copies {
				if r.Copies[i].Member == idOf(text) {
					r.Copies[i].Hash++
					r.Copies[i].Error = map[string]string{"silent": "connection refused"}[arg.Key]
				}
			}
		default:
			d.Fatalf(t, "%s is not known", arg.Key)
		}
	}

	return r
}

func verified(p Plan, r Running) string {
	found, err := p.Verify(r)
	if err != nil {
		found = refusal(err)
	}
	return strings.ReplaceAll(found, p.ID, "12345678")
}

// TestNextOfEditedPlan refuses a plan that was changed by hand, and one of another version.
func TestNextOfEditedPlan(t *testing.T) {
	p, err := Choose([]Survivor{readSurvivor(t, "n1", nil)}, Options{Lost: []string{"n2", "n3"}})
	if err != nil {
		t.Fatal(err)
	}

	edited, newer := p, p
	edited.Barred, newer.Format = nil, Format+1
	for _, c := range []struct {
		plan Plan
		want Reason
	}{{edited, FileDamaged}, {newer, UnknownFormat}} {
		_, err := c.plan.Next(Host{Cluster: p.Cluster, Member: p.Chosen.Member, Data: p.Chosen}, p.ID)
		if r := (*Refusal)(nil); !errors.As(err, &r) || r.Reason != c.want {
			t.Errorf("got %v, want %s", fmt.Sprint(err), c.want)
		}
	}
}

// TestTrusted: a single answer from an unknown address cannot make a host abandon a plan that it has begun.
func TestTrusted(t *testing.T) {
	p := Plan{Cluster: 7}
	known := []joiner.Member{{ID: 1}, {ID: 2, ClientURLs: []string{"http://10.0.0.2:2379"}}, {ID: 3, ClientURLs: []string{"http://10.0.0.3:2379"}}}
	stranger := joiner.Cluster{ID: 7, Witnesses: joiner.Witnesses{{URL: "http://10.0.0.9:2379", Member: 2}}}
	verified := joiner.Cluster{ID: 7, Witnesses: joiner.Witnesses{{URL: "https://10.0.0.9:2379", Member: 2, Verified: true}}}
	members := joiner.Cluster{ID: 7, Witnesses: joiner.Witnesses{{URL: "http://10.0.0.2:2379", Member: 2}, {URL: "http://10.0.0.3:2379", Member: 3}}}
	begun, carriedOut := &joiner.RecoveryRecord{}, &joiner.RecoveryRecord{CarriedOut: true}
	for _, c := range []struct {
		name    string
		record  *joiner.RecoveryRecord
		running bool
		cluster joiner.Cluster
		want    bool
	}{
		{"not begun", nil, false, stranger, true},
		{"another cluster", nil, false, joiner.Cluster{ID: 8}, false},
		{"begun, and a stranger answers", begun, false, stranger, false},
		{"begun, and TLS verifies the answer", begun, false, verified, true},
		{"begun, and the old members answer", begun, false, members, true},
		{"begun, and etcd runs", begun, true, stranger, true},
		{"carried out", carriedOut, false, stranger, true},
	} {
		disk := joiner.Disk{MemberID: 1, Members: known, Recovery: c.record, Running: c.running}
		got, found := p.Trusted(joiner.Observation{Disk: disk, Clusters: []joiner.Cluster{{ID: 6}, c.cluster}})
		if found != c.want || found && got.ID != p.Cluster {
			t.Errorf("%s: got cluster %s, %v", c.name, got.ID, found)
		}
	}
}
