package divergence

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

var noon = time.Date(2027, 1, 10, 12, 0, 0, 0, time.UTC)

// ids reads "12" as the members 1 and 2.
func ids(digits string) (list []joiner.ID) {
	for _, digit := range digits {
		list = append(list, joiner.ID(digit-'0'))
	}
	return list
}

func voters(digits string) (members []joiner.Member) {
	for _, id := range ids(digits) {
		members = append(members, joiner.Member{ID: id})
	}
	return members
}

// after returns the verdict of the host of member 1 after some events. "hashes:23/1" is a comparison in which 2 and 3 agree,
// and 1 differs. "sample" is the same for a few keys, "other" for the hashes on the host of member 2, and "members:234"
// changes the voters.
func after(events string) (Verdict, []joiner.Member) {
	var own, other Verdict
	members, now := voters("123"), noon
	for event := range strings.FieldsSeq(events) {
		now = now.Add(time.Minute)
		kind, result, _ := strings.Cut(event, ":")
		agreeing, differing, _ := strings.Cut(result, "/")
		found := joiner.Divergence{Agreeing: ids(agreeing), Differing: ids(differing)}
		switch kind {
		case "members":
			members = voters(result)
		case "sample":
			own = own.AfterSample(found, members, 1, now)
		case "hashes":
			own = own.AfterHashes(found, ids(agreeing+differing), members, 1, now)
		case "other":
			other = other.AfterHashes(found, ids(agreeing+differing), members, 2, now)
			own = own.Adopt(ParseVerdict(other.Shared().Value()), now)
		}
		own = ParseVerdict(own.Among(members).Value())
	}
	return own, members
}

func describe(v Verdict, members []joiner.Member) (text string) {
	d := v.WithSample(joiner.Divergence{}, members)
	switch {
	case d.IsTied():
		text = fmt.Sprint("tie ", d.Differing)
	case len(d.Outvoted) > 0:
		text = fmt.Sprint("outvoted ", d.Outvoted)
	}
	if v.Confirmed != 0 {
		text += " confirmed"
	}
	return text
}

func TestVerdict(t *testing.T) {
	for name, c := range map[string]struct{ events, want string }{
		"all agree":                           {"sample:123 hashes:123", ""},
		"the sample outvotes":                 {"sample:23/1", "outvoted [1] confirmed"},
		"the hashes outvote":                  {"hashes:12/3", "outvoted [3]"},
		"an equal sample ends nothing":        {"hashes:23/1 sample:123", "outvoted [1] confirmed"},
		"equal hashes end it":                 {"sample:23/1 hashes:123", ""},
		"the hashes of the others do not":     {"hashes:23/1 hashes:23", "outvoted [1] confirmed"},
		"a failed comparison does not":        {"hashes:23/1 hashes:", "outvoted [1] confirmed"},
		"a new member ends it":                {"hashes:12/3 members:124", ""},
		"a tie of the hashes is kept":         {"hashes:/123", "tie [1 2 3]"},
		"a tie of a sample is not":            {"sample:/12", ""},
		"a sample does not break a tie":       {"hashes:/123 sample:23/1", "tie [1 2 3]"},
		"an outvoted member makes no quorum":  {"hashes:13/2 members:124 hashes:24/1", "tie [1 2 4]"},
		"nor against a member that was away":  {"members:12345 hashes:123/5 hashes:125/4", "tie [1 2 4 5]"},
		"nor does it for a sample":            {"hashes:13/2 members:124 sample:24/1", "outvoted [2]"},
		"copies of it do not outvote":         {"hashes:13/2 members:145 hashes:45/1", "tie [1 4 5]"},
		"until all hashes have been equal":    {"hashes:13/2 members:145 hashes:145 hashes:45/1", "outvoted [1] confirmed"},
		"a tie ends with one of its sides":    {"hashes:13/2 members:145 hashes:45/1 members:345", ""},
		"but not with one of three sides":     {"hashes:/123 members:124", "tie [1 2]"},
		"another host's word is a hint":       {"other:23/1", "outvoted [1]"},
		"it does not end the host's own":      {"hashes:23/1 other:123", "outvoted [1] confirmed"},
		"it does not outvote the majority":    {"hashes:13/2 members:125 other:25/1", "tie [1 2 5]"},
		"a recovery from the outvoted member": {"hashes:23/1 members:1", ""},
		"the majority is gone":                {"hashes:12/3 members:345", ""},
	} {
		if got := describe(after(c.events)); got != c.want {
			t.Errorf("%s: after %q, the verdict is %q, want %q", name, c.events, got, c.want)
		}
	}
}

func TestTieWithLostDataKeepsNobodyWaiting(t *testing.T) {
	v, members := after("hashes:13/2 members:145 hashes:45/1")
	for former, want := range map[joiner.ID]string{1: "", 4: "tie [1 5]", 0: "tie [1 4 5]"} {
		if got := describe(v.AfterLossOf(joiner.Member{ID: former}), members); got != want {
			t.Errorf("on the host of member %s, the verdict is %q, want %q", former, got, want)
		}
	}
}

func TestAreHashesDue(t *testing.T) {
	for name, c := range map[string]struct {
		events      string
		isUnchecked bool
		want        time.Duration // after the last event
	}{
		"all were equal":                {events: "hashes:123", want: 24 * time.Hour},
		"another host has compared":     {events: "other:123", want: 24 * time.Hour},
		"this host has to see it":       {events: "other:123", isUnchecked: true},
		"it has tried":                  {events: "hashes:", isUnchecked: true, want: retryPause},
		"an attempt had no result":      {events: "hashes:123 hashes:", want: time.Hour},
		"a member differs":              {events: "hashes:12/3", want: time.Hour},
		"that member has been replaced": {events: "hashes:12/3 members:124", want: -time.Minute},
		"another host names this one":   {events: "other:23/1"},
		"this host has confirmed it":    {events: "other:23/1 hashes:23/1", want: time.Hour},
		"another host clears this one":  {events: "hashes:23/1 other:123"},
	} {
		v, _ := after(c.events)
		last := noon.Add(time.Duration(len(strings.Fields(c.events))) * time.Minute)
		isEarly := c.want > 0 && v.AreHashesDue(1, c.isUnchecked, last.Add(c.want-time.Second))
		if isEarly || !v.AreHashesDue(1, c.isUnchecked, last.Add(c.want)) {
			t.Errorf("%s: after %q, the hashes are not first due in %s", name, c.events, c.want)
		}
	}
}
