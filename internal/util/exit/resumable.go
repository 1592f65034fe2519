package exit

import "errors"

type resumable struct{ error }

func (r resumable) Unwrap() error { return r.error }

// Resumable records that the same command line continues the work, so that a terminal can show it below the hint.
func (e *Error) Resumable() *Error {
	e.Err = resumable{e.Err}
	return e
}

// IsResumable reports whether Resumable was called on err, or on an error that it wraps.
func IsResumable(err error) bool {
	_, isMarked := errors.AsType[resumable](err)
	return isMarked
}
