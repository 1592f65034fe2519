package etcdconf

import (
	"errors"
	"os"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/unitfile"
)

// serviceValues returns the values that a file of a unit assigns to a setting of the section [Service].
func serviceValues(file, setting string) (values []string, err error) {
	text, err := boundedfile.Read(file)
	if errors.Is(err, os.ErrNotExist) { // a drop-in that was removed since the last reload
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	return unitfile.Assignments(text, "Service", setting), nil
}
