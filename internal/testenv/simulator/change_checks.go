package simulator

import (
	"errors"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// checkAdd is etcd's check before it proposes an add (server.go, mayAddMember).
func (c *Cluster) checkAdd(at *Member, learner bool) error {
	if !c.Strict {
		return nil
	}
	voters, named := c.countStarted(0)
	if !learner && !(named == 1 && voters == 1) && named < quorum(voters+1) {
		return ErrFewStarted
	}
	if !c.Version.countsLinks() || c.enoughToAdd(voters, c.countConnected(at)) {
		return nil
	}
	return ErrUnhealthy
}

func (c *Cluster) enoughToAdd(voters, connected int) bool {
	if c.Version.addsWhileDown() {
		return voters == 1 || connected >= quorum(voters+1)
	}
	return connected == voters
}

// countStarted counts the voters, and how many of them have a name, which is how etcd recognizes a started member
// (membership/cluster.go, IsReadyTo...). The member whose ID is passed is not counted.
func (c *Cluster) countStarted(without joiner.ID) (voters, named int) {
	for i := range c.Members {
		if m := &c.Members[i]; !m.Learner && m.ID != without {
			voters++
			if m.Named {
				named++
			}
		}
	}
	return voters, named
}

// checkRemove is etcd's check before it proposes a removal (server.go, mayRemoveMember).
func (c *Cluster) checkRemove(at *Member, id joiner.ID) error {
	m := c.Member(id)
	isLearner := m != nil && m.Learner
	if !c.Strict || isLearner {
		return nil
	}

	voters, named := c.countStarted(id)
	if named < quorum(voters) {
		return ErrFewStarted
	}

	if !c.Version.countsLinks() || m == nil || !c.Active(at, m) {
		return nil
	}

	if all, _ := c.countStarted(0); c.countConnected(at)-1 < quorum(all-1) {
		return ErrUnhealthy
	}

	return nil
}

// checkPromote is the leader's check before it proposes a promotion (server.go,
// mayPromoteMember). The leader looks up the member in its progress, so a removed
// member is not found.
func (c *Cluster) checkPromote(id joiner.ID) error {
	m := c.Member(id)
	switch {
	case m == nil:
		return ErrNotFound
	case m.Log != CaughtUp:
		return ErrNotReady
	}
	if voters, named := c.countStarted(0); c.Strict && named+1 < quorum(voters+1) {
		return ErrFewStarted
	}
	return nil
}

// checkURLsFree returns an error if any member has one of the URLs, except for the member with the excluded ID.
func (c *Cluster) checkURLsFree(urls []string, excluded joiner.ID) error {
	for i := range c.Members {
		if c.Members[i].ID != excluded && overlap(c.Members[i].PeerURLs, urls) {
			return ErrURLExists
		}
	}
	return nil
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(url string) bool { return slices.Contains(b, url) })
}

func (c *Cluster) checkRoomForLearner() error {
	learners := 0
	for i := range c.Members {
		if c.Members[i].Learner {
			learners++
		}
	}
	if learners >= c.maxLearners() {
		return ErrManyLearners
	}
	return nil
}

func (c *Cluster) maxLearners() int {
	if c.Version.atLeast(3, 6, 0) {
		return c.MaxLearners
	}
	return 1
}

// These are etcd's errors for membership changes that it rejects.
var (
	ErrUnhealthy     = errors.New("unhealthy cluster")
	ErrFewStarted    = errors.New("re-configuration failed due to not enough started members")
	ErrManyLearners  = errors.New("too many learner members in cluster")
	ErrNotReady      = errors.New("can only promote a learner member which is in sync with leader")
	ErrNotLearner    = errors.New("can only promote a learner member")
	ErrURLExists     = errors.New("peer URLs already exist")
	ErrNotFound      = errors.New("member not found")
	ErrRemoved       = errors.New("member permanently removed")
	ErrBadLeader     = errors.New("bad leader transferee")
	ErrTimeout       = errors.New("timed out: no quorum, or no leader")
	ErrNotSupported  = errors.New("rpc not supported for learner")
	ErrUnreachable   = errors.New("no such member answers")
	ErrUnknownMethod = errors.New("unknown method")
)

// These errors occur before a request is sent to etcd.
var (
	ErrChanged      = errors.New("the members have changed since the decision")
	ErrLockLost     = errors.New("the intent is no longer in the cluster")
	ErrNotSimulated = errors.New("the simulator does not have this step")
)

// These errors occur when an etcd starts but does not become a member.
var (
	ErrWrongList = errors.New("etcd rejects its initial cluster: it differs from the member list")
	ErrHangs     = errors.New("etcd waits forever for a hanging member")
	ErrLostLog   = errors.New("etcd starts as a member that ran, without its log: it panics or forgets acknowledged writes")
)

var verdicts = map[error]string{
	nil: "ok", ErrUnhealthy: "unhealthy", ErrFewStarted: "few", ErrManyLearners: "many", ErrNotReady: "notready",
	ErrNotLearner: "voter", ErrURLExists: "exists", ErrNotFound: "notfound", ErrRemoved: "removed", ErrTimeout: "timeout",
	ErrUnknownMethod: "-",
}

// Verdict returns the short name of a result, as in testdata/verdicts.txt.
func Verdict(err error) string {
	if v, known := verdicts[err]; known {
		return v
	}
	return err.Error()
}
