package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// CheckAccess tries to list, to read and, unless readOnly, to write. Its error names all permissions that are missing.
//
// It only begins an upload, and creates no object. A host may be unable to delete one, and among the snapshots of a token
// it would keep the cluster from bootstrapping.
func (s *Store) CheckAccess(ctx context.Context, readOnly bool) error {
	const name = "access-check"
	_, listErr := s.List(ctx, 1)
	if errors.Is(listErr, errNoKeys) { // without the advice to set variables, which units do not get
		return errNoKeys
	}

	if listErr != nil && !isDenied(listErr) {
		return listErr
	}

	_, readErr := s.Get(ctx, name, 0)
	var writeErr error
	if !readOnly {
		writeErr = s.describe("write", name, s.session.do(ctx, func(c *s3.Client) error {
			created, err := c.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: &s.at.Bucket, Key: s.key(name)})
			if err == nil {
				s.abortUpload(ctx, name, created.UploadId)
			}
			return err
		}))
	}

	permissions := []string{"list (s3:ListBucket)", "read (s3:GetObject)", "write (s3:PutObject)"}
	var missing []string
	for i, err := range []error{listErr, readErr, writeErr} {
		if isDenied(err) {
			missing = append(missing, permissions[i])
		}
	}

	if len(missing) > 0 {
		return deniedError(fmt.Sprintf("the bucket %s denies the permission to %s", s.at.Bucket, strings.Join(missing, " and to ")))
	}

	return cmp.Or(readErr, writeErr)
}

type deniedError string

func (e deniedError) Error() string { return string(e) }

// IsRejection reports whether an error of CheckAccess is the store's own answer that the bucket, the keys or their
// permissions are wrong. Waiting does not change that.
func IsRejection(err error) bool {
	answer, _ := errors.AsType[statusError](err)
	_, lacksPermission := errors.AsType[deniedError](err)
	return lacksPermission || answer.status == http.StatusForbidden || answer.status == http.StatusNotFound
}

func isDenied(err error) bool {
	answer, _ := errors.AsType[statusError](err)
	return answer.code == "AccessDenied"
}
