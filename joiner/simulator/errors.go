package simulator

import "errors"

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
	ErrIntentLost   = errors.New("the intent is no longer in the cluster")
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
