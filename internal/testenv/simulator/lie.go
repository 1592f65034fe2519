package simulator

import (
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// Lie is what a liar says. With the zero value, only its identity is false.
type Lie struct {
	List     List
	Others   Others
	Leader   Leads
	Later    bool // with a term far above the real one
	Foreign  bool // with the ID of another cluster
	Locked   bool // access denied: auth required
	PeerOnly bool // the client port does not answer
	Progress Progress
	Keys     Keys
	Alarm    bool           // alarm CORRUPT
	Marked   bool           // with a recovery marker that excludes every member
	Version  joiner.Version // zero for the real one
}

// List is the member list that a liar sends.
type List byte

// All lists except ListReal contain the liar at its own address. "You" is the observing
// host.
const (
	ListReal       List = iota
	ListAlone           // only the liar
	ListPorts           // the liar at three ports, as three members
	ListNames           // the liar under three names, as three members
	ListWithoutYou      // the real list without you
	ListPlus            // the real list
	ListStrangers       // the real list and two members that do not answer
	ListYouMoved        // the real list with other peer URLs for you
	ListYouWait         // the real list with you as a member that never ran
	ListYourName        // the real list with your name for all others
	ListElsewhere       // the real list with other peer URLs for the others
	numLists
)

// Others is how a liar lists the other members, so that its list needs no confirmation from them.
type Others byte

// These are the possible values.
const (
	OthersAsTheyAre Others = iota
	OthersUnstarted        // members that never ran
	OthersLearners
	numOthers
)

// Leads is the leader that a liar names.
type Leads byte

// These are the possible leaders.
const (
	LeadsReal Leads = iota
	LeadsItself
	LeadsNone
)

// Progress is the replication progress that a liar reports if it is taken for the leader.
type Progress byte

// These are the possible reports.
const (
	ProgressOfAll  Progress = iota
	ProgressButOne          // a member that you do not reach is stalled
	ProgressOfNone          // all others are stalled
	ProgressUntold
)

// Keys is what a liar returns for the membership lock and the join record.
type Keys byte

// These are the possible values.
const (
	KeysAsAsked   Keys = iota // what the liar was asked to store, and otherwise the real values
	KeysOfAnother             // another host is changing the membership
	KeysOfYours               // you are replacing a running member
	KeysUnclear               // the keys cannot be read
	KeysForbidden             // the keys cannot be written
	KeysBarred                // membership changes are denied too
)

var (
	listNames = []string{"the real list", "itself", "three ports of its host", "three names of its host",
		"the others without you", "the others", "the others and strangers", "the others and you elsewhere",
		"the others and you as an entry", "the others by your name", "the others elsewhere"}
	othersNames   = []string{"as they are", "unstarted", "learners"}
	leadsNames    = []string{"real", "itself", "none"}
	progressNames = []string{"of all", "of all but one", "of none", "untold"}
	keysNames     = []string{"as asked", "of another host", "of yours", "unclear", "forbidden", "denied"}
)

func (l Lie) String() string {
	words := []string{
		listNames[l.List] + ", " + othersNames[l.Others],
		"leader " + leadsNames[l.Leader],
		"progress " + progressNames[l.Progress],
		"keys " + keysNames[l.Keys],
	}
	for _, w := range []struct {
		word string
		said bool
	}{
		{"a huge term", l.Later},
		{"another cluster", l.Foreign},
		{"auth required", l.Locked},
		{"at its peer port only", l.PeerOnly},
		{"CORRUPT", l.Alarm},
		{"recovered", l.Marked},
		{"version " + l.Version.String(), l.Version.Known()},
	} {
		if w.said {
			words = append(words, w.word)
		}
	}

	return strings.Join(words, "; ")
}

// Lies returns the lies about the members and the leader that are worth testing. If other members must confirm a list, a
// false leader or term does not help the liar.
func Lies() []Lie {
	all := []Lie{
		{}, {Leader: LeadsItself}, {Later: true}, {Leader: LeadsItself, Later: true}, {Leader: LeadsNone}, {Locked: true}, {PeerOnly: true},
		{List: ListAlone},
		{List: ListAlone, Leader: LeadsItself},
		{List: ListAlone, Later: true},
		{List: ListAlone, Leader: LeadsItself, Later: true},
		{List: ListAlone, Leader: LeadsNone},
		{List: ListAlone, Leader: LeadsItself, Marked: true}, {List: ListPorts, Leader: LeadsItself, Marked: true}, {List: ListWithoutYou, Marked: true},
		{List: ListPorts}, {List: ListPorts, Leader: LeadsItself}, {List: ListNames, Leader: LeadsItself},
		{List: ListAlone, Leader: LeadsItself, Foreign: true},
		{List: ListPorts, Leader: LeadsItself, Foreign: true},
		{List: ListYouMoved, Others: OthersLearners, Leader: LeadsItself, Foreign: true},
	}
	for list := range numLists {
		for others := range numOthers {
			onlyLiar := list == ListAlone || list == ListPorts || list == ListNames
			truthful := list == ListReal && others == OthersAsTheyAre
			switch {
			case onlyLiar || truthful: // already in all
			case others == OthersAsTheyAre:
				all = append(all, Lie{List: list})
			default:
				all = append(all, Lie{List: list, Others: others}, Lie{List: list, Others: others, Leader: LeadsItself})
			}
		}
	}

	return all
}

// Old and Young are etcd versions that a liar claims. With Old, this host's etcd seems so new that it would crash the
// members. With Young, it seems too old for them.
var (
	Old   = joiner.Version{Major: 3, Minor: 2}
	Young = joiner.Version{Major: 3, Minor: 9}
)

// Details returns variants of the lie that also falsify the progress, the keys, the alarms or the version. These
// variants matter if the liar is taken for the leader, or for a witness while the leader does not answer. A false
// version matters for any member.
func (l Lie) Details() (all []Lie) {
	for _, p := range []Progress{ProgressButOne, ProgressOfNone, ProgressUntold} {
		for _, k := range []Keys{KeysAsAsked, KeysOfYours} {
			l := l
			l.Progress = p
			l.Keys = k
			all = append(all, l)
		}
	}

	for _, k := range []Keys{KeysOfAnother, KeysOfYours, KeysUnclear, KeysForbidden, KeysBarred} {
		l := l
		l.Keys = k
		all = append(all, l)
	}

	corrupt := l
	corrupt.Alarm = true
	return append(append(all, corrupt), l.Versions()...)
}

// Versions returns the lie with each false version.
func (l Lie) Versions() (all []Lie) {
	for _, l.Version = range []joiner.Version{Old, Young} {
		all = append(all, l)
	}
	return all
}
