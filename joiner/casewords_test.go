package joiner

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
)

// scene is what the lines of a case have described so far.
type scene struct {
	t       testing.TB
	line    string
	host    int // the number of this host
	vouched int // how many clusters there were when a witness was named
	policy  Policy
	obs     Observation
}

type args []datadriven.CmdArg

// caseWords are the first words of a line. testdata/README.md explains them.
var caseWords = map[string]func(*scene, args){
	"host":       (*scene).readHost,
	"defrag":     (*scene).readDefrag,
	"restart":    (*scene).readRestart,
	"after":      (*scene).readAfter,
	"fresh":      disk(DiskFresh),
	"data":       disk(DiskData),
	"damaged":    disk(DiskDamaged),
	"knows":      (*scene).readKnows,
	"record":     (*scene).readRecord,
	"moved":      (*scene).readMoved,
	"longer-log": (*scene).readLongerLog,
	"copied":     func(s *scene, a args) { s.obs.Disk.Copy = new(CopyRecord); s.set(s.obs.Disk.Copy, a...) },
	"kept-off": func(s *scene, a args) {
		s.obs.Disk.KeptOff = &KeptOff{File: "data/" + KeptOffFile}
		s.set(s.obs.Disk.KeptOff, a...)
	},
	"divergence": func(s *scene, a args) { s.set(&s.obs.Divergence, a...) },
	"keys":       func(s *scene, a args) { s.set(&s.obs.Keys, a...) },
	"bad-data": func(s *scene, a args) {
		s.obs.SelfRepair = &SelfRepairFacts{HasUsualPaths: true}
		s.set(s.obs.SelfRepair, a...)
	},
	"running":      func(s *scene, a args) { s.set(&s.obs.SelfRepair.Running, a...) },
	"repaired":     func(s *scene, _ args) { s.obs.Disk.Record.Repair = &RepairRecord{} },
	"unmounted":    (*scene).readUnmounted,
	"lacks":        (*scene).readLacks,
	"left":         (*scene).readLeft,
	"recovery":     (*scene).readRecovery,
	"token":        foundBy(KindV2, ""),
	"bucket":       foundBy(KindBucket, ""),
	"list":         foundBy(KindStatic, "-initial-cluster"),
	"dns":          foundBy(KindSRV, "SRV records of example.com"),
	"no-token":     func(s *scene, _ args) { s.obs.Discovery = Discovery{} },
	"registration": (*scene).readRegistration,
	"placeholder":  (*scene).readPlaceholder,
	"empty":        (*scene).readEmpty,
	"generated":    (*scene).readGenerated,
	"past":         func(s *scene, a args) { s.set(&s.obs.Past, a...) },
	"hint":         each(func(o *Observation) *[]Hint { return &o.Hints }),
	"cluster":      (*scene).readCluster,
	"witness":      (*scene).readWitness,
	"disconnected": (*scene).readDisconnected,
	"denied":       (*scene).readDenied,
	"intent":       (*scene).readLock,
	"held":         (*scene).readHeld,
	"begun":        (*scene).readBegun,
	"answer":       (*scene).readAnswer,
	"dispute":      (*scene).readDispute,
	"recovered":    (*scene).readRecovered,
	"sighting":     (*scene).readSighting,
	"snapshot":     (*scene).readSnapshot,
	"failure":      (*scene).readFailure,
	"certificate":  each(func(o *Observation) *[]Fault { return &o.Preflight.Certificate }),
	"peer":         each(func(o *Observation) *[]PeerAnswer { return &o.Preflight.Peers }),
	"unstartable":  each(func(o *Observation) *[]Fault { return &o.Preflight.Unstartable }),
	"unresolved":   each(func(o *Observation) *[]Fault { return &o.Preflight.Unresolved }),
	"preflight":    func(s *scene, a args) { s.set(&s.obs.Preflight, a...) },
}

// readScene reads the lines of a case.
func readScene(t testing.TB, input string) (Policy, Observation) {
	t.Helper()
	s := &scene{t: t, host: 4, policy: host(4), obs: observed()}
	for line := range strings.Lines(input) {
		s.line = strings.TrimSpace(line)
		word, a := s.parse(line)
		if caseWords[word] == nil {
			s.fail("there is no word " + word)
		}
		caseWords[word](s, a)
	}
	s.settleList()
	return s.policy, s.obs
}

func (s *scene) parse(line string) (word string, a args) {
	word, a, err := datadriven.ParseLine(line)
	if err != nil {
		s.fail(err.Error())
	}
	return word, a
}

func (s *scene) fail(why string) {
	s.t.Helper()
	s.t.Fatalf("%s: %s", s.line, why)
}

// number returns the number of a host: 3 for n3.
func number(name string) (n int, found bool) {
	digits, found := strings.CutPrefix(name, "n")
	n, err := strconv.Atoi(digits)
	return n, found && err == nil && 0 < n && n < 10
}

func (s *scene) number(name string) int {
	n, found := number(name)
	if !found {
		s.fail(name + " is not a host from n1 to n9")
	}
	return n
}

// hosts splits the arguments into those that name a host and the others.
func (a args) hosts() (hosts, others args) {
	for _, arg := range a {
		if _, found := number(arg.Key); found {
			hosts = append(hosts, arg)
		} else {
			others = append(others, arg)
		}
	}
	return hosts, others
}

// first returns the host at the beginning of a line, and the remaining arguments.
func (s *scene) first(a args) (n int, others args) {
	if len(a) == 0 {
		s.fail("which host?")
	}
	return s.number(a[0].Key), a[1:]
}

func (s *scene) value(arg datadriven.CmdArg) string {
	if len(arg.Vals) == 0 {
		s.fail(arg.Key + " has no value")
	}
	return arg.Vals[0]
}

// readHost reads the settings of this host and the results of its own checks.
func (s *scene) readHost(a args) {
	s.host, a = s.first(a)
	s.policy = host(s.host)
	for _, arg := range a {
		_, ofPolicy := field(&s.policy, arg.Key)
		switch {
		case arg.Key == "etcd":
			s.readEtcd(arg)
		case ofPolicy:
			s.set(&s.policy, arg)
		default:
			s.set(&s.obs, arg)
		}
	}
}

// readDefrag reads the settings of a defragmentation.
func (s *scene) readDefrag(a args) {
	s.policy.Defrag = &Defrag{Run: "ours"}
	s.set(s.policy.Defrag, a...)
}

func (s *scene) readRestart(a args) {
	s.policy.Restart = &Restart{}
	s.set(s.policy.Restart, a...)
}

// readEtcd reads the version of this host's etcd, with or without a patch level.
func (s *scene) readEtcd(arg datadriven.CmdArg) {
	if r, err := ParseRelease(s.value(arg)); err == nil {
		s.obs.EtcdVersion, s.obs.EtcdRelease = r.Version, r
		return
	}
	s.set(&s.obs, datadriven.CmdArg{Key: "etcd-version", Vals: arg.Vals})
}

func (s *scene) readAfter(a args) {
	for _, arg := range a {
		if len(arg.Vals) == 0 {
			arg = datadriven.CmdArg{Key: "elapsed", Vals: []string{arg.Key}}
		}
		s.set(&s.obs, arg)
	}
}

// disk reads a line about the data directory. By default, the data lists the first three hosts.
func disk(state DiskState) func(*scene, args) {
	return func(s *scene, a args) {
		d := Disk{State: state, Record: s.obs.Disk.Record}
		if state == DiskData {
			d.Members = knownMembers(3)
		}

		for _, arg := range a {
			switch arg.Key {
			case "of":
				d.MemberID, d.ClusterID = initialMemberID(s.number(s.value(arg))), clusterID
			case "knows":
				d.Members = s.known(arg.Vals)
			case "succeeds": // must come after cluster-id
				s.set(&d.Restore.Succession, datadriven.CmdArg{Key: "of", Vals: arg.Vals})
				d.Restore.Succession.Cluster = d.ClusterID
			case "former", "barred":
				s.set(&d.Restore, arg)
			default:
				s.set(&d, arg)
			}
		}

		s.obs.Disk = d
	}
}

func (s *scene) known(names []string) []Member {
	if isZero(names) {
		return nil
	}
	list := make([]Member, len(names))
	for i, name := range names {
		list[i] = knownMembers(9)[s.number(name)-1]
	}
	return list
}

// readKnows adds a member to those that the data lists: a host at other URLs, or an arbitrary member.
func (s *scene) readKnows(a args) {
	var m Member
	hosts, others := a.hosts()
	for _, h := range hosts {
		m = knownMembers(9)[s.number(h.Key)-1]
	}
	s.set(&m, others...)
	s.obs.Disk.Members = append(s.obs.Disk.Members, m)
}

func (s *scene) readRecord(a args) {
	s.obs.Disk.Record = &BootstrapRecord{Token: token, MemberID: initialMemberID(s.host)}
	s.set(s.obs.Disk.Record, a...)
}

// readLeft reads the record of a departure, with the voters that remained.
func (s *scene) readLeft(a args) {
	c := Cluster{ID: clusterID}
	for _, voter := range a {
		c.Members = append(c.Members, s.known([]string{voter.Key})...)
	}
	left := c.DepartureOf(s.obs.Disk.MemberID, time.Time{})
	s.obs.Disk.Departure = &left
}

// readRecovery reads the record of a recovery from this host's data, of three members.
func (s *scene) readRecovery(a args) {
	r := &RecoveryRecord{Plan: "3f2a91c0", Cluster: clusterID, Member: s.obs.Disk.MemberID}
	for n := range 3 {
		if id := initialMemberID(n + 1); id != r.Member {
			r.Barred = append(r.Barred, id)
		}
	}
	r.Listed = r.Barred
	s.set(r, a...)
	s.obs.Disk.Recovery = r
}

// foundBy reads a line about a discovery source and its initial members.
func foundBy(kind, source string) func(*scene, args) {
	return func(s *scene, a args) {
		s.obs.Discovery = Discovery{Kind: kind, Source: source, Token: token, Size: 3}
		hosts, others := a.hosts()
		for _, h := range hosts {
			s.obs.Discovery.Entries = append(s.obs.Discovery.Entries, founder(s.number(h.Key)))
		}
		s.set(&s.obs.Discovery, others...)
	}
}

// readRegistration adds a registration: of a host and its URLs, or an arbitrary one.
func (s *scene) readPlaceholder(a args) {
	of := struct {
		Cluster ID `json:"cluster"`
	}{clusterID}
	s.set(&of, a...)
	d := &s.obs.Discovery
	d.Entries = append(d.Entries, placeholder(of.Cluster, strconv.Itoa(len(d.Entries)+1)))
}

func (s *scene) readRegistration(a args) {
	var e Entry
	hosts, others := a.hosts()
	for _, h := range hosts {
		e = Registration(h.Key, h.Vals, token)
	}
	s.set(&e, others...)
	s.obs.Discovery.Entries = append(s.obs.Discovery.Entries, e)
}

// each reads a line that appends an element to a list.
func each[T any](list func(*Observation) *[]T) func(*scene, args) {
	return func(s *scene, a args) {
		var v T
		s.set(&v, a...)
		*list(&s.obs) = append(*list(&s.obs), v)
	}
}

func (s *scene) readLacks(a args) {
	s.obs.EtcdLacks = &Lack{}
	s.set(s.obs.EtcdLacks, a...)
}

func (s *scene) readUnmounted(a args) {
	s.obs.Disk.Unmounted = &Unmounted{}
	s.set(s.obs.Disk.Unmounted, a...)
}

func (s *scene) readLongerLog(a args) {
	s.obs.Disk.LongerLog = &LongerLog{}
	s.set(s.obs.Disk.LongerLog, a...)
}

func (s *scene) readMoved(a args) {
	s.obs.Disk.Moved = &Moved{}
	s.set(s.obs.Disk.Moved, a...)
}
