package bucket

import (
	"context"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// Version is the ETag of an object, without quotes. Equal content has an equal version, so an object that changes by
// compare-and-swap needs a counter.
type Version string

// Absent is the version of an object that does not exist.
const Absent Version = ""

func versionOf(etag *string) Version { return Version(strings.Trim(aws.ToString(etag), `"`)) }

// condition holds the headers of a conditional write.
type condition struct{ ifMatch, ifNoneMatch *string }

// writeIf calls write with the condition that an object has the version old.
func (s *Store) writeIf(ctx context.Context, name string, old Version, write func(condition) error) (err error) {
	if old == Absent {
		err = write(condition{ifNoneMatch: new("*")})
	} else {
		err = write(condition{ifMatch: new(`"` + string(old) + `"`)})
		// HTTP requires the quotes, but Ceph takes them for a part of the ETag. Another store might ignore a header without
		// them, so only a store that has rejected the right version gets one.
		if answerOf(err).status == http.StatusPreconditionFailed && s.hasVersion(ctx, name, old) {
			err = write(condition{ifMatch: new(string(old))})
		}
	}
	switch answer := answerOf(err); {
	case answer.status == http.StatusPreconditionFailed, answer.status == http.StatusConflict, answer.code == noSuchKey:
		return ErrConflict
	case answer.status == http.StatusNotImplemented, answer.code == "NotImplemented":
		return ErrNoConditions
	}
	return err
}

func (s *Store) hasVersion(ctx context.Context, name string, v Version) bool {
	head, err := s.head(ctx, name)
	return err == nil && versionOf(head.ETag) == v
}
