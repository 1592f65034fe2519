package server

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"unicode/utf8"
)

// form holds the fields of the query and of the body. The body takes precedence.
type form struct{ url.Values }

// boolean parses a boolean field. A missing or empty field is false.
func (f form) boolean(name string) (bool, error) {
	value := f.Get(name)
	if value == "" {
		return false, nil
	}
	b, err := strconv.ParseBool(value)
	if err != nil {
		return false, invalidField(fmt.Sprintf("invalid value for %q", name))
	}
	return b, nil
}

// checkBooleans validates boolean fields that the service accepts but ignores.
func (f form) checkBooleans(names ...string) error {
	for _, name := range names {
		if _, err := f.boolean(name); err != nil {
			return err
		}
	}
	return nil
}

// rejectFields returns an error if any of the fields is set. They request features that the service
// does not have.
func (f form) rejectFields(why string, names ...string) error {
	for _, name := range names {
		if f.Get(name) != "" {
			return invalidField(fmt.Sprintf("%q: %s", name, why))
		}
	}
	return nil
}

// registration returns the value to register, and whether the client requires that the key does not
// exist yet.
func (f form) registration(maxValue int) (value string, createOnly bool, err error) {
	if err := f.rejectFields("a registration never changes and never expires",
		"prevValue", "prevIndex", "ttl", "refresh", "dir"); err != nil {
		return "", false, err
	}
	if f.Has("prevExist") {
		exist, err := f.boolean("prevExist")
		if err != nil {
			return "", false, err
		}
		if exist || f.Get("prevExist") == "" {
			return "", false, invalidField(`"prevExist": a registration never changes, only false is accepted`)
		}
		createOnly = true
	}
	value, err = checkValue(f.Get("value"), maxValue)
	return value, createOnly, err
}

// checkValue accepts a value only if JSON encoding preserves it, and etcd accepts it as a
// registration.
func checkValue(value string, limit int) (string, error) {
	switch {
	case value == "":
		return "", &protocolError{status: http.StatusBadRequest, code: codeValueRequired, cause: "value is empty"}
	case len(value) > limit:
		return "", &protocolError{status: http.StatusRequestEntityTooLarge, code: codeInvalidForm,
			cause: fmt.Sprintf("value is longer than %d bytes", limit)}
	case !utf8.ValidString(value):
		return "", badRegistration("not UTF-8")
	}
	return value, checkRegistration(value)
}

// query holds the fields of a GET.
type query struct {
	wait, recursive, sorted bool
	waitIndex               uint64 // 0 = the next event
}

func (f form) query() (q query, err error) {
	if err := f.checkBooleans("quorum"); err != nil {
		return q, err
	}
	if err := f.rejectFields("the service sends only one event per request", "stream"); err != nil {
		return q, err
	}
	for name, flag := range map[string]*bool{"wait": &q.wait, "recursive": &q.recursive, "sorted": &q.sorted} {
		if *flag, err = f.boolean(name); err != nil {
			return q, err
		}
	}
	if index := f.Get("waitIndex"); index != "" {
		if q.waitIndex, err = strconv.ParseUint(index, 10, 64); err != nil {
			return q, &protocolError{status: http.StatusBadRequest, code: codeIndexNaN, cause: "invalid value for \"waitIndex\""}
		}
	}
	return q, nil
}
